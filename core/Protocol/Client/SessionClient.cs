using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>
/// The client side of a session. It registers the session in the log, numbers the operations, and retries attempts whose response was lost, which gives each
/// operation exactly-once semantics (thesis §6.3). Like the node, it does no I/O: time is passed in, and messages go through a port. The node itself, the
/// native client and the simulated clients all use it. Not thread-safe.
/// </summary>
internal sealed partial class SessionClient
{
    private const int BackoffDoublingsMax = 3;

    /// <summary>
    /// The number of command bytes in flight at which further commands are held back. A lease renewal cannot overtake commands that have already been sent, so
    /// this limits how much data it waits behind.
    /// </summary>
    private const int SentBytesMax = 32 << 20;

    private readonly SessionClientOptions _options;
    private readonly ISessionPort _port;
    private readonly SequenceWindow<Operation> _bySequence = new();
    private readonly Dictionary<ulong, Operation> _byAttempt = [];
    private readonly Queue<Operation> _queued = new();

    /// <summary>The operations that are sent first: lease renewals, and operations of an expired session that were definitely not applied.</summary>
    private readonly Queue<Operation> _priorityQueue = new();

    /// <summary>
    /// The operations that had an attempt in flight when their session expired. Each waits for its own response, and is not retried in that session.
    /// </summary>
    private readonly List<Operation> _orphans = [];
    private readonly List<Operation> _sweep = [];
    private readonly HashSet<ulong> _cancelled = [];
    private long _queuedBytes;
    private Registration _registration;
    private ulong _sessionId;
    private ulong _nextAttempt;
    private TimeSpan _now;
    private TimeSpan _nextCheck = TimeSpan.MaxValue;
    private bool _advancing;
    private bool _wasSessionUsed;
    private int _unusedSessions;

    /// <param name="options">The limits and timeouts.</param>
    /// <param name="port">Sends attempts to the cluster, and returns outcomes to the caller.</param>
    /// <param name="firstAttempt">
    /// The starting value for attempt IDs. It should be unpredictable, so that responses to an earlier incarnation match no attempt.
    /// </param>
    public SessionClient(SessionClientOptions options, ISessionPort port, ulong firstAttempt)
    {
        _options = options;
        _port = port;
        _nextAttempt = firstAttempt;
    }

    /// <summary>The number of operations that are in flight or queued.</summary>
    public int Count => _bySequence.Count + _orphans.Count + Waiting;

    /// <summary>The total size in bytes of the commands that are in flight or queued.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Whether an operation with this fence may be attempted now. A fence is the term in which the node must be the leader for the operation to be sent. A
    /// fence that has closed stays closed.
    /// </summary>
    internal Func<long, bool>? IsFenceOpen { get; init; }

    private int Waiting => _priorityQueue.Count + _queued.Count;

    /// <summary>The time at which <see cref="Tick"/> next has work to do, or null if there are no operations.</summary>
    public TimeSpan? NextDeadline => Count == 0 ? null : _nextCheck;

    /// <summary>Starts an operation. It is completed exactly once, no later than its deadline.</summary>
    /// <param name="id">The caller's ID for the operation, which is passed back on completion.</param>
    /// <param name="command">The command. The session takes ownership of the buffer.</param>
    /// <param name="deadline">When to give up.</param>
    /// <param name="now">The current time.</param>
    public void Submit(ulong id, CommandBuffer command, TimeSpan deadline, TimeSpan now) => SubmitFenced(id, command, deadline, fence: 0, now);

    /// <summary>
    /// Starts an operation that has a fence. Unless the fence is 0, <see cref="IsFenceOpen"/> is checked before each attempt, and the operation is given up as
    /// soon as it returns false.
    /// </summary>
    internal void SubmitFenced(ulong id, CommandBuffer command, TimeSpan deadline, long fence, TimeSpan now, OperationCounter? counter = null)
    {
        _now = now;
        bool isRenewal = RenewalReserve.IsFor(command.Span);
        if (RenewalReserve.IsFull(Count, Bytes, _options.OperationsMax, _options.OperationBytesMax, command.Length, isRenewal))
        {
            _port.Complete(id, OperationOutcome.Overloaded, Rejection.TooManyWrites.Encode());
            return;
        }

        Bytes += command.Length;
        if (!isRenewal) _queuedBytes += command.Length;
        (isRenewal ? _priorityQueue : _queued).Enqueue(new Operation(id, command, deadline) { Fence = fence, Counter = counter });
        counter?.OnAccepted();
        Wake(deadline);
        Advance();
    }

    /// <summary>Cancels an operation that has not completed yet. The next <see cref="Tick"/> treats it as if its deadline had passed.</summary>
    public void Cancel(ulong id)
    {
        _cancelled.Add(id);
        Wake(_now);
    }

    /// <summary>
    /// Closes the session to free its slot in the cluster, unless operations are pending. The request is sent only once, because if it is lost, the session is
    /// eventually evicted anyway. The next operation opens a new session.
    /// </summary>
    public void Close(TimeSpan now)
    {
        if (_sessionId == 0 || Count > 0) return;
        ReadOnlyMemory<byte> closing = new CommandBuffer(0).Fill(_sessionId, SessionEnvelope.ClosingSequence, 0);
        _sessionId = 0;
        _port.Send(NewAttempt(), EntryKind.Command, closing, _now = now);
    }

    /// <summary>
    /// Returns the caller's ID of the operation that an attempt in flight belongs to, or null if there is no such operation, as for an attempt that opens or
    /// closes the session.
    /// </summary>
    internal ulong? OperationOf(ulong attempt) => _byAttempt.GetValueOrDefault(attempt)?.Id;

    /// <summary>Handles the response to an attempt. Responses to attempts that are no longer awaited are ignored.</summary>
    public void OnResult(ulong attempt, CommandStatus status, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        _now = now;
        if (_registration.IsNeeded && _registration.Attempt == attempt)
        {
            OnRegistered(status, reply);
            return;
        }

        if (_byAttempt.Remove(attempt, out Operation? operation)) OnOperationResult(operation, status, reply);
    }

    /// <summary>
    /// Notifies the session that a leader is known, so operations that are waiting to retry can do so immediately. A command whose outcome was unknown more
    /// than once keeps its backoff, because copies of it may be waiting in that leader's queue. Otherwise, repeatedly lost connections would fill a slow log
    /// with duplicates.
    /// </summary>
    public void OnLeaderKnown(TimeSpan now)
    {
        _now = now;
        if (Count == 0) return;
        if (_registration is { IsNeeded: true, Attempt: 0, Unknowns: <= 1 }) _registration.NextStep = now;
        for (ulong sequence = _bySequence.Oldest; sequence < _bySequence.Next; sequence++)
        {
            if (_bySequence.Find(sequence) is { Attempt: 0, Unknowns: <= 1 } operation) operation.NextStep = now;
        }

        Wake(now);
    }

    /// <summary>Ends the backoff like <see cref="OnLeaderKnown"/>, but for only one attempt, whose response shows whether there is a leader again.</summary>
    internal void Probe(TimeSpan now)
    {
        if (_registration is { IsNeeded: true, Attempt: 0, Unknowns: <= 1 }) _registration.NextStep = now;
        else if (_bySequence.Find(_bySequence.Oldest) is { Attempt: 0, Unknowns: <= 1 } oldest) oldest.NextStep = now;
        else return;
        Wake(now);
    }

    /// <summary>Advances the time. Retries attempts, and gives up operations whose deadline has passed.</summary>
    public void Tick(TimeSpan now)
    {
        _now = now;
        if (now < _nextCheck) return;

        // Expire the queued operations first. Giving up operations below frees space in the window, and expired ones would then be sent.
        Expire(_priorityQueue);
        Expire(_queued);
        if (_registration.IsNeeded && now >= _registration.NextStep) RegisterOrDrop();
        foreach (Operation operation in SnapshotInOrder())
        {
            // A response may arrive synchronously and change the window, so look up each operation again.
            if (_bySequence.Find(operation.Sequence) != operation) continue;
            if (IsOver(operation)) GiveUp(operation);
            else if (now >= operation.NextStep) Retry(operation);
        }

        ExpireOrphans();
        Expire(_priorityQueue);
        Advance();
        _nextCheck = EarliestStep();
    }

    /// <summary>Completes all pending operations immediately.</summary>
    public void Stop(TimeSpan now)
    {
        _now = now;
        while (TryTakeWaiting(out Operation? operation)) Complete(operation, OperationOutcome.NoLeader, default);
        foreach (Operation orphan in _orphans.ToArray()) GiveUp(orphan);
        foreach (Operation operation in SnapshotInOrder()) GiveUp(operation);
    }

    private bool IsOver(Operation operation) => _now >= operation.Deadline || _cancelled.Contains(operation.Id);

    private List<Operation> SnapshotInOrder()
    {
        _sweep.Clear();
        _bySequence.CopyTo(_sweep);
        return _sweep;
    }

    private TimeSpan EarliestStep()
    {
        TimeSpan next = _registration.IsNeeded ? _registration.NextStep : TimeSpan.MaxValue;
        foreach (Operation operation in SnapshotInOrder()) next = Min(next, Min(operation.Deadline, operation.NextStep));
        foreach (Operation operation in _orphans) next = Min(next, Min(operation.Deadline, operation.NextStep));
        foreach (Operation operation in _priorityQueue) next = Min(next, operation.Deadline);
        foreach (Operation operation in _queued) next = Min(next, operation.Deadline);
        return next;
    }

    /// <summary>Ensures that the next <see cref="Tick"/> is scheduled no later than <paramref name="instant"/>.</summary>
    private void Wake(TimeSpan instant) => _nextCheck = Min(_nextCheck, instant);

    private void Advance()
    {
        // A synchronous response to an attempt re-enters this method. Only the outermost call does the work, so the stack does not grow.
        if (_advancing || Waiting == 0) return;
        _advancing = true;
        while (Waiting > 0)
        {
            // The session may be opened, and expire again, synchronously, so check it in every iteration.
            if (_sessionId == 0)
            {
                if (_registration.IsNeeded) break;
                BeginRegistration();
                continue;
            }

            if (!WindowHasCapacity() || !TryTakeWaiting(out Operation? operation)) break;
            if (_cancelled.Contains(operation.Id))
            {
                Complete(operation, OperationOutcome.NoLeader, default);
                continue;
            }

            operation.Session = _sessionId;
            operation.Sequence = _bySequence.Add(operation);
            Attempt(operation);
        }

        _advancing = false;
    }

    private bool TryTakeWaiting([NotNullWhen(true)] out Operation? operation)
    {
        if (_priorityQueue.TryDequeue(out operation)) return true;
        if (!_queued.TryDequeue(out operation)) return false;
        _queuedBytes -= operation.Command.Length;
        return true;
    }

    /// <summary>
    /// Returns whether another operation may be sent. The window starts at the oldest sequence number in flight, because the cluster remembers only a window's
    /// worth of replies.
    /// </summary>
    private bool WindowHasCapacity() =>
        _bySequence.Next - _bySequence.Oldest < (ulong)_options.WindowMax && (_priorityQueue.Count > 0 || Bytes - _queuedBytes < SentBytesMax);

    /// <summary>
    /// Starts to register a session. If earlier sessions were evicted before any command was applied in them, the registration is delayed with exponential
    /// backoff. Otherwise, with more clients than session slots, the clients would evict each other as fast as the log accepts entries.
    /// </summary>
    private void BeginRegistration()
    {
        _registration = new Registration { IsNeeded = true };
        if (_unusedSessions == 0)
        {
            Register();
            return;
        }

        _registration.NextStep = _now + DoubledInterval(_options.RetryInterval, _unusedSessions);
        Wake(_registration.NextStep);
    }

    private void Register()
    {
        ulong attempt = NewAttempt();
        _registration.Attempt = attempt;
        _registration.Attempts++;
        _registration.NextStep = _now + DoubledInterval(_options.AttemptTimeout, _registration.Attempts);
        Wake(_registration.NextStep);
        _port.Send(attempt, EntryKind.RegisterSession, ReadOnlyMemory<byte>.Empty, _now);
    }

    /// <summary>
    /// Registers again if operations are waiting for the session, and otherwise abandons the registration. A cluster with a long backlog would be kept busy by
    /// registrations that no operation uses.
    /// </summary>
    private void RegisterOrDrop()
    {
        if (Waiting > 0) Register();
        else _registration = default;
    }

    private void OnRegistered(CommandStatus status, ReadOnlySpan<byte> reply)
    {
        if (status == CommandStatus.Applied && SessionReply.TryReadSessionId(reply, out ulong sessionId))
        {
            _registration = default;
            _sessionId = sessionId;
            _bySequence.Restart();
            Advance();
            return;
        }

        // If a session was opened but the response was lost, that session is never used, and is eventually evicted.
        _registration.Attempt = 0;
        if (status == CommandStatus.Unknown) _registration.Unknowns++;
        _registration.NextStep = _now + Backoff(_registration.Attempts, _registration.Unknowns);
        Wake(_registration.NextStep);
        if (status is not (CommandStatus.Overloaded or CommandStatus.StorageFull)) return;

        // Fail the waiting operations now. They would be rejected too, and at their deadline they would misleadingly fail with NoLeader.
        for (int left = Waiting; left > 0 && TryTakeWaiting(out Operation? operation); left--)
            Complete(operation, status == CommandStatus.Overloaded ? OperationOutcome.Overloaded : OperationOutcome.StorageFull, reply);
    }

    private void Attempt(Operation operation)
    {
        if (operation.Fence != 0 && !IsFenceOpen!(operation.Fence))
        {
            GiveUp(operation);
            return;
        }

        ulong attempt = NewAttempt();
        if (operation.Attempt != 0) _byAttempt.Remove(operation.Attempt);
        _byAttempt.Add(attempt, operation);
        operation.Attempt = attempt;
        operation.Attempts++;
        operation.NextStep = _now + DoubledInterval(_options.AttemptTimeout, operation.Attempts);
        Wake(operation.NextStep);
        CommandBuffer command = operation.IsBufferSent ? CommandBuffer.Copy(operation.Command.Span) : operation.Command;
        operation.IsBufferSent = true;
        _port.Send(attempt, EntryKind.Command, command.Fill(_sessionId, operation.Sequence, _bySequence.Oldest), _now);
    }

    private void Retry(Operation operation)
    {
        // An attempt that got no response may have been applied, just like one whose response was Unknown.
        if (operation.Attempt != 0) operation.MayBeApplied = true;
        Attempt(operation);
    }

    private void OnOperationResult(Operation operation, CommandStatus status, ReadOnlySpan<byte> reply)
    {
        operation.Attempt = 0;

        // An operation that lacks memory, disk space or quota must not block the window, because renewals and deletions can still succeed.
        bool waitsForCapacity =
            RejectionCodec.CauseIn(status, reply) is RejectionCause.MemoryInUse or RejectionCause.RateQuota or RejectionCause.QuotaUndecided;
        bool blocksWindow = (waitsForCapacity || status == CommandStatus.StorageFull) && (long)(_bySequence.Next - operation.Sequence) > _options.WindowMax / 2;
        operation.IsDeferred = status == CommandStatus.Overloaded && waitsForCapacity && !blocksWindow;
        operation.LastRejection = status == CommandStatus.NoLeader || operation.IsDeferred ? reply.ToArray() : null;
        switch (status)
        {
            case CommandStatus.Applied:
                _wasSessionUsed |= !IsOrphan(operation);
                Finish(operation, OperationOutcome.Applied, reply);
                break;
            case CommandStatus.Malformed:
                // An earlier attempt may have reached a node with different limits or state machines.
                Finish(operation, operation.MayBeApplied ? OperationOutcome.Unknown : OperationOutcome.Malformed, reply);
                break;
            case CommandStatus.Unknown:
                operation.MayBeApplied = true;
                operation.Unknowns++;
                RetryLater(operation);
                break;
            case CommandStatus.Overloaded or CommandStatus.StorageFull when blocksWindow && operation.MayBeApplied:
                GiveUp(operation);
                break;
            case CommandStatus.NoLeader:
            case CommandStatus.SessionWindowExceeded:
            case CommandStatus.Overloaded when operation.IsDeferred:
                RetryLater(operation);
                break;
            case CommandStatus.Overloaded:
                FinishUnlessApplied(operation, OperationOutcome.Overloaded, reply);
                break;
            case CommandStatus.StorageFull:
                FinishUnlessApplied(operation, OperationOutcome.StorageFull, reply);
                break;
            case CommandStatus.SessionExpired:
                OnSessionExpired(operation);
                break;
            case CommandStatus.SequenceInvalid:
                Finish(operation, OperationOutcome.Unknown, default);
                break;
            default:
                Invariant.Broken($"unknown command status {status}");
                break;
        }
    }

    private void FinishUnlessApplied(Operation operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        if (operation.MayBeApplied) RetryLater(operation);
        else Finish(operation, outcome, reply);
    }

    private void RetryLater(Operation operation)
    {
        if (IsOrphan(operation))
        {
            _orphans.Remove(operation);
            RequeueOrCompleteUnknown(operation);
            Advance();
            return;
        }

        operation.NextStep = _now + Backoff(operation.Attempts, operation.Unknowns);
        Wake(operation.NextStep);
    }

    /// <summary>Completes an operation without a result. The outcome is Unknown if, and only if, the operation may have been applied (X4).</summary>
    private void GiveUp(Operation operation)
    {
        bool unknown = operation.MayBeApplied || operation.Attempt != 0;
        bool isOverloaded = operation.IsDeferred && !_cancelled.Contains(operation.Id);
        if (unknown) Finish(operation, OperationOutcome.Unknown, default);
        else if (isOverloaded) Finish(operation, OperationOutcome.Overloaded, operation.LastRejection);
        else Finish(operation, OperationOutcome.NoLeader, operation.IsDeferred ? null : operation.LastRejection);
    }

    private void Finish(Operation operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        if (IsOrphan(operation)) _orphans.Remove(operation);
        else _bySequence.Remove(operation.Sequence);
        if (operation.Attempt != 0) _byAttempt.Remove(operation.Attempt);
        Complete(operation, outcome, reply);
        Advance();
    }

    private void Complete(Operation operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        _cancelled.Remove(operation.Id);
        Bytes -= operation.Command.Length;
        operation.Counter?.OnCompleted();
        _port.Complete(operation.Id, outcome, reply);
    }

    private void Expire(Queue<Operation> waiting)
    {
        for (int i = waiting.Count; i > 0; i--)
        {
            Operation operation = waiting.Dequeue();
            if (!IsOver(operation))
            {
                waiting.Enqueue(operation);
                continue;
            }

            if (waiting == _queued) _queuedBytes -= operation.Command.Length;
            Complete(operation, OperationOutcome.NoLeader, default);
        }
    }

    /// <summary>
    /// Returns the delay before the next attempt. It doubles with each attempt, so that retries do not keep a slow cluster from catching up. An attempt with an
    /// unknown outcome may still be in the leader's queue, where each retry would join it. After such attempts, the delay therefore keeps doubling, up to the
    /// timeout of attempts that get no response at all.
    /// </summary>
    private TimeSpan Backoff(int attempts, int unknowns)
    {
        TimeSpan longer = _options.RetryInterval * (1L << Math.Clamp(unknowns - 1, 0, 30));
        return Max(DoubledInterval(_options.RetryInterval, attempts), Min(longer, DoubledInterval(_options.AttemptTimeout, unknowns)));
    }

    /// <summary>
    /// Returns an interval that doubles with each attempt, at most <see cref="BackoffDoublingsMax"/> times. An attempt that times out is usually still in the
    /// leader's queue. A client that retried at a constant rate could keep filling a slow log faster than its entries are committed.
    /// </summary>
    private static TimeSpan DoubledInterval(TimeSpan first, int attempts) =>
        new(checked(first.Ticks * (1 << Math.Clamp(attempts - 1, 0, BackoffDoublingsMax))));

    private ulong NewAttempt()
    {
        // 0 is reserved for "no attempt in flight".
        if (++_nextAttempt == 0) _nextAttempt = 1;
        return _nextAttempt;
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
