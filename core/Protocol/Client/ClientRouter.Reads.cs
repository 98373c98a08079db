using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <content>Reads. A read changes nothing, so it is retried until it gets a response.</content>
internal sealed partial class ClientRouter
{
    private const int ThrottleDoublingsMax = 3;

    private readonly Dictionary<ulong, LinkedListNode<PendingRead>> _readsById = [];
    private readonly LinkedList<PendingRead> _reads = new();

    /// <summary>Starts a read. It completes exactly once, no later than its deadline, either with an accepted response or with a failure.</summary>
    /// <param name="id">The caller's ID for the read, by which the port looks up the request.</param>
    /// <param name="consistency">The required consistency.</param>
    /// <param name="deadline">When to give up.</param>
    /// <param name="now">The current time.</param>
    public void Read(ulong id, ReadConsistency consistency, TimeSpan deadline, TimeSpan now)
    {
        if (_isStopped || _reads.Count >= _options.ReadsMax)
        {
            _port.FailRead(id, _isStopped ? ReadStatus.Stopping : ReadStatus.Overloaded);
            return;
        }

        var read = new PendingRead(id, consistency, deadline);
        _readsById.Add(id, _reads.AddLast(read));
        SendRead(read, now);
    }

    /// <summary>Abandons a read that the caller no longer waits for.</summary>
    public void Forget(ulong read) => Remove(read);

    /// <summary>
    /// Handles the response to a read. Returns true if the response is accepted and its content should be passed to the caller, and false if it must be
    /// ignored.
    /// </summary>
    public bool OnReadResult(long connection, ulong id, ReadStatus status, TimeSpan now)
    {
        if (connection != _connection) return false;
        bool isKnown = _readsById.TryGetValue(id, out LinkedListNode<PendingRead>? node);
        OnContact(ShowsLeader(status, isKnown ? node!.Value.Consistency : ReadConsistency.Eventual), now);
        if (!isKnown) return false;
        PendingRead read = node!.Value;
        read.ThrottledAttempts = 0;
        switch (ReadRetry.After(status, isElsewhere: true, read.Deadline, now))
        {
            case ReadStep.Done:
                Remove(id);
                return true;
            case ReadStep.Again:
                read.SentAt = null;
                read.NextAttempt = now + _options.ReadRetryInterval;
                return false;
            case ReadStep.Failed:
                Remove(id);
                _port.FailRead(id, status);
                return false;
            default:
                Invariant.Broken("a read is completed, retried or failed");
                return false;
        }
    }

    /// <summary>
    /// Handles a read that a quota has rejected. The read is retried with exponential backoff, and fails as overloaded if its deadline expires first.
    /// </summary>
    internal void OnReadThrottled(long connection, ulong id, TimeSpan now)
    {
        if (connection != _connection) return;
        OnContact(ShowsLeader(ReadStatus.Overloaded, ReadConsistency.Eventual), now);
        if (_readsById.GetValueOrDefault(id)?.Value is not { } read) return;
        read.SentAt = null;
        read.NextAttempt = now + (_options.ReadRetryInterval * (1 << Math.Min(read.ThrottledAttempts++, ThrottleDoublingsMax)));
    }

    /// <summary>
    /// Returns true if a response shows that the node has a leader, false if the node has none or is stopping, and null if it shows neither. A node serves an
    /// eventual read whether or not it knows a leader.
    /// </summary>
    private static bool? ShowsLeader(ReadStatus status, ReadConsistency consistency) => status switch
    {
        ReadStatus.NoLeader or ReadStatus.Stopping => false,
        ReadStatus.Ready when consistency != ReadConsistency.Eventual => true,
        _ => null,
    };

    private void SendRead(PendingRead read, TimeSpan now)
    {
        if (_connection == 0) return;
        read.SentAt = _port.TrySendRead(_connection, read.Id) ? now : null;
        read.NextAttempt = now + _options.ReadRetryInterval;
    }

    private void SendReads(TimeSpan now)
    {
        foreach (PendingRead read in _reads) SendRead(read, now);
    }

    private void ForgetSentReads()
    {
        foreach (PendingRead read in _reads) read.SentAt = null;
    }

    private void TickReads(TimeSpan now)
    {
        for (LinkedListNode<PendingRead>? node = _reads.First; node is not null;)
        {
            PendingRead read = node.Value;

            // Advance before the read is removed. The caller may start another read when this one fails, and that read is added at the end of the list.
            node = node.Next;
            if (now >= read.Deadline)
            {
                Remove(read.Id);
                _port.FailRead(read.Id, read.ThrottledAttempts > 0 ? ReadStatus.Overloaded : ReadStatus.NoLeader);
            }
            else if (read.SentAt is null && _connection != 0 && now >= read.NextAttempt)
            {
                SendRead(read, now);
            }
        }
    }

    private void StopReads()
    {
        while (_reads.First is { } first)
        {
            Remove(first.Value.Id);
            _port.FailRead(first.Value.Id, ReadStatus.Stopping);
        }
    }

    private TimeSpan NextReadDeadline()
    {
        TimeSpan next = TimeSpan.MaxValue;
        foreach (PendingRead read in _reads)
        {
            next = Min(next, read.Deadline);
            if (read.SentAt is null && _connection != 0) next = Min(next, read.NextAttempt);
        }

        return next;
    }

    private TimeSpan? OldestRead()
    {
        TimeSpan? oldest = null;
        foreach (PendingRead read in _reads)
        {
            if (read.SentAt is { } sentAt && !(oldest <= sentAt)) oldest = sentAt;
        }

        return oldest;
    }

    private void Remove(ulong id)
    {
        if (_readsById.Remove(id, out LinkedListNode<PendingRead>? node)) _reads.Remove(node);
    }

    private sealed class PendingRead(ulong id, ReadConsistency consistency, TimeSpan deadline)
    {
        public ulong Id { get; } = id;

        public ReadConsistency Consistency { get; } = consistency;

        public TimeSpan Deadline { get; } = deadline;

        /// <summary>When the read was sent over the current connection, or null between two attempts.</summary>
        public TimeSpan? SentAt { get; set; }

        public TimeSpan NextAttempt { get; set; }

        /// <summary>The number of consecutive attempts that a quota has rejected.</summary>
        public int ThrottledAttempts { get; set; }
    }
}
