using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <content>Handles the operations of a session that has expired in the cluster.</content>
internal sealed partial class SessionClient
{
    /// <summary>Returns whether the operation was attempted in a session that has since expired.</summary>
    private bool IsOrphan(Operation operation) => operation.Session != _sessionId;

    /// <summary>
    /// Handles a response that says the session has expired. The cluster can no longer detect duplicates in that session, so no further attempt uses it. The
    /// rejection applies to only one attempt. Every other attempt in flight waits for its own response, because it may have been applied before the session
    /// expired.
    /// </summary>
    private void OnSessionExpired(Operation rejected)
    {
        if (IsOrphan(rejected))
        {
            _orphans.Remove(rejected);
            RequeueOrCompleteUnknown(rejected);
            Advance();
            return;
        }

        Invariant.Holds(_bySequence.Find(rejected.Sequence) == rejected, "a session rejects only its own operations");
        _sessionId = 0;
        _unusedSessions = _wasSessionUsed ? 0 : _unusedSessions + 1;
        _wasSessionUsed = false;

        // Use a separate list, because the rejection may arrive synchronously while Tick is enumerating the shared list.
        List<Operation> attempted = [];
        _bySequence.CopyTo(attempted);
        _bySequence.Clear();
        foreach (Operation operation in attempted)
        {
            if (operation.Attempt != 0) _orphans.Add(operation);
            else RequeueOrCompleteUnknown(operation);
        }

        Advance();
    }

    /// <summary>
    /// Resolves an operation whose session has expired and that has no attempt in flight. If none of its attempts can have been applied, it is queued for a new
    /// session. Otherwise it completes with an unknown outcome.
    /// </summary>
    private void RequeueOrCompleteUnknown(Operation operation)
    {
        if (operation.MayBeApplied)
        {
            Complete(operation, OperationOutcome.Unknown, default);
            return;
        }

        operation.Reset();
        _priorityQueue.Enqueue(operation);
        Wake(operation.Deadline);
    }

    /// <summary>
    /// Gives up the operations of an expired session whose attempts got no response in time. They cannot be retried to find out their outcome.
    /// </summary>
    private void ExpireOrphans()
    {
        foreach (Operation orphan in _orphans.ToArray())
        {
            if (IsOver(orphan) || _now >= orphan.NextStep) GiveUp(orphan);
        }
    }
}
