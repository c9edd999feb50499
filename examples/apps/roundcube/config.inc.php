<?php
$config = [
  'db_dsnw' => getenv('DATABASE_URL'),
  'imap_host' => getenv('IMAP_HOST'),
  'des_key' => 'not-a-real-key-123456789',
  'log_driver' => 'stdout',
  'temp_dir' => '/tmp',
  'plugins' => [],
];
