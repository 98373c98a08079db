using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <content>What becomes of operations whose session the cluster has forgotten.</content>
public sealed partial class SessionClient
{
    /// <summary>Attempted in a session that is gone.</summary>
    private bool IsOrphan(Operation operation) => operation.Session != _sessionId;

    /// <summary>
    /// The cluster has forgotten the session, so it can no longer tell repeats apart: nothing is attempted in it any more. The refusal is of one attempt; the
    /// others under way are answered each for itself, because any of them may have been applied before the session went.
    /// </summary>
    private void OnSessionExpired(Operation refused)
    {
        if (IsOrphan(refused))
        {
            _orphans.Remove(refused);
            Settle(refused);
            Advance();
            return;
        }

        Invariant.Holds(_bySequence.Find(refused.Sequence) == refused, "only operations of the session are refused by it");
        _sessionId = 0;
        _sessionsInVain = _sessionIsOfUse ? 0 : _sessionsInVain + 1;
        _sessionIsOfUse = false;

        // A list of its own: the refusal may come on the spot, while Tick goes through the shared one.
        List<Operation> attempted = [];
        _bySequence.CopyTo(attempted);
        _bySequence.Clear();
        foreach (Operation operation in attempted)
        {
            if (operation.Attempt != 0) _orphans.Add(operation);
            else Settle(operation);
        }

        Advance();
    }

    /// <summary>Between two attempts, and its session is gone: begins anew if none of its attempts can have been applied, else it is unknown.</summary>
    private void Settle(Operation operation)
    {
        if (operation.MayBeApplied)
        {
            Complete(operation, OperationOutcome.Unknown, default);
            return;
        }

        operation.Reset();
        _again.Enqueue(operation);
        Wake(operation.Deadline);
    }

    /// <summary>Gives up attempts of an expired session that were not answered in time: no later answer can tell their outcome.</summary>
    private void ExpireOrphans()
    {
        foreach (Operation orphan in _orphans.ToArray())
        {
            if (IsOver(orphan) || _now >= orphan.NextStep) GiveUp(orphan);
        }
    }
}
