name: firedrill
description: Run failover drills and post their results to the job summary. Fails unless every drill passes.
inputs:
  command:
    description: run or map.
    default: run
  arguments:
    description: Arguments of the command, one per line and without quotes. By default, `run` runs the drills of firedrill.yaml and gamedays/.
    default: ''
  working-directory:
    description: The folder that contains firedrill.yaml.
    default: .
  artifact-name:
    description: The name of the artifact with the HTML reports and junit.xml. It must be unique in a workflow run.
    default: drill-report
outputs:
  verdict:
    description: pass, fail, unknown or error.
    value: ${{ steps.drill.outputs.verdict }}
  results:
    description: The folder with the reports and junit.xml.
    value: ${{ steps.drill.outputs.results }}
runs:
  using: composite
  steps:
    # Inputs reach the shell only as environment variables, so they cannot inject commands.
    - id: drill
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        COMMAND: ${{ inputs.command }}
        ARGUMENTS: ${{ inputs.arguments }}
      # Without exec, the signals of a cancelled job would reach only the runner's shell.
      run: exec "$GITHUB_ACTION_PATH/src/packaging/action.sh"
    - if: always() && steps.drill.outputs.world != ''
      # A shared runner may have the faults of other jobs.
      shell: bash
      env:
        WORLD: ${{ steps.drill.outputs.world }}
      run: '"$GITHUB_ACTION_PATH/src/packaging/action-firedrill.sh" fault heal --job "$WORLD"'
    - if: always() && steps.drill.outputs.world != ''
      # There is no world after invalid input, or after a drill of a real environment.
      continue-on-error: true
      shell: bash
      env:
        WORLD: ${{ steps.drill.outputs.world }}
      run: '"$GITHUB_ACTION_PATH/src/packaging/action-firedrill.sh" down --world "$WORLD"'
    - if: always() && steps.drill.outputs.results != ''
      uses: actions/upload-artifact@v5
      with:
        name: ${{ inputs.artifact-name }}
        # The other files include raw logs and the text of pages. docs/how-to/ci.md lists what is uploaded.
        path: |
          ${{ steps.drill.outputs.results }}/junit.xml
          ${{ steps.drill.outputs.results }}/**/*.html
          !${{ steps.drill.outputs.results }}/latest/**
