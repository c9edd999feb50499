<?php
// Debian's package lacks Roundcube's bin/initdb.sh, which makes the same call.
define('INSTALL_PATH', '/var/lib/roundcube/');
require INSTALL_PATH . 'program/include/clisetup.php';
if (!rcmail_utils::db()->list_tables()) rcmail_utils::db_init('/usr/share/roundcube/SQL');
