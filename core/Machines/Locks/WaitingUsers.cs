namespace DEngine.Core.StateMachine.Locks;

/// <summary>The local transactions or writes that wait for a <see cref="WriteLock"/>, in order.</summary>
internal sealed class WaitingUsers(ILockPort port)
{
    /// <summary>A user that ends or starts stays here until it reaches the front, or until the next scan.</summary>
    private readonly Queue<LockUser> _users = new();
    private TimeSpan _firstDeadline = TimeSpan.MaxValue;

    public int Count { get; private set; }

    public LockUser? First
    {
        get
        {
            while (_users.TryPeek(out LockUser? first) && first.Stage != LockStage.Waiting) _users.Dequeue();
            return Count > 0 ? _users.Peek() : null;
        }
    }

    /// <summary>When this process has last asked for a place for these users, or null if the lock has shown that place since.</summary>
    public TimeSpan? AskedAt { get; set; }

    public void Add(LockUser user)
    {
        _users.Enqueue(user);
        Count++;
        if (user.Deadline < _firstDeadline) _firstDeadline = user.Deadline;
    }

    public LockUser TakeFirst()
    {
        LockUser first = First!;
        _users.Dequeue();
        Count--;
        return first;
    }

    public void End(LockUser user, LockOutcome outcome, Exception? cause = null)
    {
        Count--;
        user.End(outcome, port, cause);
    }

    public void EndLate(TimeSpan now)
    {
        if (now >= _firstDeadline) EndAll(user => now >= user.Deadline, LockOutcome.TimedOut);
    }

    public void EndAll(Func<LockUser, bool> isAffected, LockOutcome outcome, Exception? cause = null)
    {
        LockUser[] waiting = [.. _users.Where(static user => user.Stage == LockStage.Waiting)];
        _users.Clear();
        (Count, _firstDeadline) = (0, TimeSpan.MaxValue);
        foreach (LockUser user in waiting)
        {
            if (isAffected(user)) user.End(outcome, port, cause);
            else Add(user);
        }
    }
}
