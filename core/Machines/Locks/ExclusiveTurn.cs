using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>
/// The transactions of one exclusive turn of this process. One is open at a time, on top of the changes of those that are committing. Only one entry is in
/// flight, so none can build on an entry that has failed. Outcomes come from the local replica, which sees either the commit or the end of the turn.
/// </summary>
/// <param name="options">The limits.</param>
/// <param name="port">Receives the outcomes.</param>
/// <param name="beganAt">When this process has seen the turn begin.</param>
internal sealed class ExclusiveTurn(LockOptions options, ILockPort port, TimeSpan beganAt)
{
    private readonly List<LockUser> _committing = [];
    private long _committingBytes;

    /// <summary>How many of the committing transactions are in <see cref="InFlight"/>.</summary>
    private int _sent;
    private TimeSpan? _usedAt;

    /// <summary>The transactions that the application has committed, and that the local replica has not applied, in order.</summary>
    public IReadOnlyList<LockUser> Committing => _committing;

    public LockUser? Open { get; private set; }

    /// <summary>The commit whose outcome is not known yet, or null if there is none.</summary>
    public LockRequest? InFlight { get; private set; }

    /// <summary>The number of commits that the local replica has applied.</summary>
    public int Sequence { get; private set; }

    /// <summary>Whether something has failed, so that the turn must be released without further commits.</summary>
    public bool IsAbandoned { get; private set; }

    /// <summary>Returns whether another transaction can start. Each turn runs at least one, however long the queue is.</summary>
    public bool CanStart(bool isWanted, TimeSpan now) => Open is null && !IsOver(isWanted, now) && _committingBytes < 2L * options.EntryBytesMax;

    /// <summary>Returns whether the turn should end once its transactions are sent.</summary>
    /// <param name="isWanted">Whether another process or a local write waits.</param>
    /// <param name="hasWaiters">Whether a local transaction waits.</param>
    /// <param name="now">The current time.</param>
    public bool IsEnding(bool isWanted, bool hasWaiters, TimeSpan now) =>
        Open is null && (IsOver(isWanted, now) || (!hasWaiters && (isWanted || now - (_usedAt ?? beganAt) >= options.Linger)));

    public void Start(LockUser transaction, TimeSpan now)
    {
        Invariant.Holds(Open is null && !IsAbandoned, "one transaction is open at a time, in a valid turn (U20)", Sequence, IsAbandoned);
        transaction.Enter(LockStage.Open, now);
        (Open, _usedAt) = (transaction, now);
        port.OnStarted(transaction);
    }

    public void EndOpen(LockOutcome outcome)
    {
        Open?.End(outcome, port);
        Open = null;
    }

    public void Commit(LockUser transaction, TimeSpan now)
    {
        Invariant.Holds(transaction == Open && transaction.Bytes <= options.EntryBytesMax, "the open transaction fits an entry", Sequence, transaction.Bytes);
        transaction.Enter(LockStage.Committing, now);
        _committing.Add(transaction);
        (Open, _committingBytes) = (null, _committingBytes + transaction.Bytes);
    }

    /// <summary>Returns how many transactions the next entry should carry, which is 0 if none should be sent now.</summary>
    public int CountSendable(TimeSpan now)
    {
        if (InFlight is not null || _committing.Count == 0 || (Open is not null && now - _committing[0].Since < options.GatherTime)) return 0;
        (int count, long bytes) = (0, 0);
        while (count < _committing.Count && (bytes += _committing[count].Bytes) <= options.EntryBytesMax
            && Equals(_committing[count].Sender, _committing[0].Sender))
        {
            count++;
        }

        return count;
    }

    public void Send(LockRequest commit, int count)
    {
        (InFlight, _sent) = (commit, count);
        port.Send(commit, _committing.GetRange(0, count));
    }

    /// <summary>Completes the entry in flight.</summary>
    /// <param name="kept">How many of its transactions have had the results that the application has seen. The replicas have rolled back the others.</param>
    /// <param name="now">The current time.</param>
    public void OnApplied(int kept, TimeSpan now)
    {
        Invariant.Holds(kept <= _sent, "a replica keeps only transactions that were sent (U20)", kept, _sent);
        bool isComplete = kept == _sent;
        EndFirst(kept, LockOutcome.Committed);
        (InFlight, _sent, _usedAt) = (null, 0, now);
        Sequence++;
        if (!isComplete) Abandon(LockOutcome.LostLock);
    }

    /// <summary>Gives up the turn, and ends every transaction that has not been sent.</summary>
    /// <param name="ofSent">The outcome of the entry in flight, or null to wait until the local replica shows it.</param>
    /// <param name="cause">The cause of that outcome.</param>
    public void Abandon(LockOutcome? ofSent, Exception? cause = null)
    {
        IsAbandoned = true;
        if (ofSent is { } outcome)
        {
            EndFirst(_sent, outcome, cause);
            (InFlight, _sent) = (null, 0);
        }

        while (_committing.Count > _sent)
        {
            _committing[^1].End(LockOutcome.LostLock, port);
            _committing.RemoveAt(_committing.Count - 1);
        }

        EndOpen(LockOutcome.LostLock);
    }

    private bool IsOver(bool isWanted, TimeSpan now) => isWanted && _usedAt is not null && now - beganAt >= options.TurnTime;

    private void EndFirst(int count, LockOutcome outcome, Exception? cause = null)
    {
        for (int i = 0; i < count; i++)
        {
            _committingBytes -= _committing[i].Bytes;
            _committing[i].End(outcome, port, cause);
        }

        _committing.RemoveRange(0, count);
    }
}
