using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>One attempt to delete a directory that a durable state machine no longer uses.</summary>
internal sealed class DirectoryDeletion(IStateDirectories directories, StateDirectory directory) : MachineJob
{
    private IOException? _error;

    public StateDirectory Directory => directory;

    public bool IsDone { get; private set; }

    /// <summary>
    /// The warning to log when the job has ended, or null. Only the first failure for a directory produces a warning, because deletion is retried indefinitely.
    /// </summary>
    public MachineWarning? Warning => _error is not null && directory.DeletionAttempts == 1 ? MachineWarning.OfFailedDeletion(directory.Path, _error) : null;

    protected override void Release() => IsDone = true;

    protected override bool StepOnce()
    {
        try
        {
            directories.Delete(directory);
        }
        catch (IOException error)
        {
            _error = error;
        }

        return false;
    }
}
