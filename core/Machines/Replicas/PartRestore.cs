using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Restores one state machine's part of a snapshot that is being read. Anything that the state machine's code cannot restore stays in the snapshot file, from
/// which the replica reads it later.
/// </summary>
/// <param name="code">The state machine's code, or null if this application does not have it.</param>
/// <param name="header">The header from the part's first piece.</param>
/// <param name="hasSteps">
/// Whether the part also contains log entries that are yet to be executed, because the replica that wrote it was halted.
/// </param>
/// <param name="isIsolated">Whether a failure of the code is recorded instead of thrown.</param>
internal sealed class PartRestore(NamedStateMachine? code, ImageHeader header, bool hasSteps, bool isIsolated) : IDisposable
{
    public ImageHeader Header => header;

    public bool HasSteps => hasSteps;

    public IStateRestore? State { get; private set; }

    public Exception? Failure { get; private set; }

    /// <summary>The total size of the pieces so far.</summary>
    public long Bytes { get; private set; }

    public void Begin()
    {
        try
        {
            if (!hasSteps && header.Files is null) State = code?.BeginRestore();
        }
        catch (Exception failure) when (isIsolated)
        {
            Fail(failure);
        }
    }

    public void Read(ReadOnlySpan<byte> piece)
    {
        Bytes += piece.Length;
        try
        {
            if (State is not null) code!.Read(State, piece);
        }
        catch (Exception failure) when (isIsolated)
        {
            Fail(failure);
        }
    }

    public void End()
    {
        try
        {
            if (State is not null) header.Verify(State);
        }
        catch (Exception failure) when (isIsolated)
        {
            Fail(failure);
        }
    }

    public void Dispose()
    {
        Quietly.Dispose(State);
        State = null;
    }

    private void Fail(Exception failure)
    {
        Failure = failure;
        Dispose();
    }
}
