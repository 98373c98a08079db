using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>
/// A client's session: opens it in the log, numbers the operations, repeats attempts whose answer was lost, and so carries each operation through
/// exactly once (thesis §6.3). Pure, like the node: time is handed in, messages go through a port. Used by the node itself, by the native client and by
/// the simulated clients. One thread at a time.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class SessionClient
{
    private const int BackoffDoublingsMax = 3;

    /// <summary>What has been sent cannot be overtaken. So this is the most that a renewal waits behind.</summary>
    private const int SentBytesMax = 32 << 20;

    private readonly SessionClientOptions _options;
    private readonly ISessionPort _port;
    private readonly SequenceWindow<Operation> _bySequence = new();
    private readonly Dictionary<ulong, Operation> _byAttempt = [];
    private readonly Queue<Operation> _queued = new();

    /// <summary>These go first: what was certainly not applied in a session that is gone, and renewals of leases.</summary>
    private readonly Queue<Operation> _again = new();

    /// <summary>Attempts of a session that is gone: each waits for an answer of its own, and is attempted no more in that session.</summary>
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
    private bool _sessionIsOfUse;
    private int _sessionsInVain;

    /// <param name="options">Limits and times.</param>
    /// <param name="port">The way to the cluster and back to the user.</param>
    /// <param name="firstAttempt">Start of the attempt ids: unpredictable, so that answers to an earlier life find nothing.</param>
    public SessionClient(SessionClientOptions options, ISessionPort port, ulong firstAttempt)
    {
        _options = options;
        _port = port;
        _nextAttempt = firstAttempt;
    }

    /// <summary>Operations under way or waiting their turn.</summary>
    public int Count => _bySequence.Count + _orphans.Count + Waiting;

    /// <summary>Bytes of their commands.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether an operation with this fence may be attempted now. A fence that has closed stays closed.</summary>
    internal Func<long, bool>? IsFenceOpen { get; init; }

    private int Waiting => _again.Count + _queued.Count;

    /// <summary>When <see cref="Tick"/> next has something to do; null when nothing is under way.</summary>
    public TimeSpan? NextDeadline => Count == 0 ? null : _nextCheck;

    /// <summary>Starts an operation. Completed exactly once, by its deadline at the latest.</summary>
    /// <param name="id">The user's; given back.</param>
    /// <param name="command">Belongs to the session from now on.</param>
    /// <param name="deadline">When to give up.</param>
    /// <param name="now">The instant of the call.</param>
    public void Submit(ulong id, CommandBuffer command, TimeSpan deadline, TimeSpan now) => SubmitFenced(id, command, deadline, fence: 0, now);

    /// <summary>The same with a fence: unless that is 0, the operation is given up in place of the first attempt that <see cref="IsFenceOpen"/> denies.</summary>
    internal void SubmitFenced(ulong id, CommandBuffer command, TimeSpan deadline, long fence, TimeSpan now, OperationCounter? counter = null)
    {
        _now = now;
        bool isRenewal = RenewalReserve.IsFor(command.Span);
        if (RenewalReserve.IsFull(Count, Bytes, _options.OperationsMax, _options.OperationBytesMax, command.Length, isRenewal))
        {
            _port.Complete(id, OperationOutcome.Overloaded, Refusal.TooManyWrites.Encode());
            return;
        }

        Bytes += command.Length;
        if (!isRenewal) _queuedBytes += command.Length;
        (isRenewal ? _again : _queued).Enqueue(new Operation(id, command, deadline) { Fence = fence, Counter = counter });
        counter?.OnAccepted();
        Wake(deadline);
        Advance();
    }

    /// <summary>The user no longer waits for an operation that has not been given back: its deadline is the next <see cref="Tick"/>.</summary>
    public void Cancel(ulong id)
    {
        _cancelled.Add(id);
        Wake(_now);
    }

    /// <summary>
    /// Frees the session's place in the cluster, unless operations are under way. One attempt: a session whose end is lost is evicted in time. The next
    /// operation opens another one.
    /// </summary>
    public void Close(TimeSpan now)
    {
        if (_sessionId == 0 || Count > 0) return;
        ReadOnlyMemory<byte> closing = new CommandBuffer(0).Fill(_sessionId, SessionEnvelope.ClosingSequence, 0);
        _sessionId = 0;
        _port.Send(NewAttempt(), EntryKind.Command, closing, _now = now);
    }

    /// <summary>The user's id of what an attempt under way is for; null: it opens or closes the session.</summary>
    internal ulong? OperationOf(ulong attempt) => _byAttempt.GetValueOrDefault(attempt)?.Id;

    /// <summary>An attempt was answered. Answers to attempts that are no longer waited for are ignored.</summary>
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
    /// A leader is known (again): what waits for its next attempt need not wait any longer. A command whose outcome was unknown keeps its pause,
    /// because copies of it may wait in that leader's queue. Otherwise connections that are lost again and again would fill a slow log.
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

    /// <summary>Like <see cref="OnLeaderKnown"/>, for one attempt only: its answer tells whether there is a leader again.</summary>
    internal void Probe(TimeSpan now)
    {
        if (_registration is { IsNeeded: true, Attempt: 0, Unknowns: <= 1 }) _registration.NextStep = now;
        else if (_bySequence.Find(_bySequence.Oldest) is { Attempt: 0, Unknowns: <= 1 } oldest) oldest.NextStep = now;
        else return;
        Wake(now);
    }

    /// <summary>Lets time pass: repeats attempts, gives up operations whose deadline has come.</summary>
    public void Tick(TimeSpan now)
    {
        _now = now;
        if (now < _nextCheck) return;

        // These first: what is given up below makes room in the window, and they would be sent.
        Expire(_again);
        Expire(_queued);
        if (_registration.IsNeeded && now >= _registration.NextStep) RegisterOrDrop();
        foreach (Operation operation in SnapshotInOrder())
        {
            // An attempt may be answered on the spot, so each one is looked up again.
            if (_bySequence.Find(operation.Sequence) != operation) continue;
            if (IsOver(operation)) GiveUp(operation);
            else if (now >= operation.NextStep) Repeat(operation);
        }

        ExpireOrphans();
        Expire(_again);
        Advance();
        _nextCheck = EarliestStep();
    }

    /// <summary>Gives everything back to its user now.</summary>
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
        foreach (Operation operation in _again) next = Min(next, operation.Deadline);
        foreach (Operation operation in _queued) next = Min(next, operation.Deadline);
        return next;
    }

    /// <summary>Something is due at <paramref name="instant"/>: <see cref="Tick"/> must not sleep past it.</summary>
    private void Wake(TimeSpan instant) => _nextCheck = Min(_nextCheck, instant);

    private void Advance()
    {
        // Attempts may be answered on the spot, which comes back here: the outermost call does all the work, so the stack stays flat.
        if (_advancing || Waiting == 0) return;
        _advancing = true;
        while (Waiting > 0)
        {
            // The session may be opened, and refused again, on the spot: looked at afresh each time.
            if (_sessionId == 0)
            {
                if (_registration.IsNeeded) break;
                BeginRegistration();
                continue;
            }

            if (!WindowHasRoom() || !TryTakeWaiting(out Operation? operation)) break;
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
        if (_again.TryDequeue(out operation)) return true;
        if (!_queued.TryDequeue(out operation)) return false;
        _queuedBytes -= operation.Command.Length;
        return true;
    }

    /// <summary>The window spans from the oldest sequence under way: the cluster remembers replies for that many.</summary>
    private bool WindowHasRoom() =>
        _bySequence.Next - _bySequence.Oldest < (ulong)_options.WindowMax && (_again.Count > 0 || Bytes - _queuedBytes < SentBytesMax);

    /// <summary>
    /// After sessions that were evicted before they were of any use the next one is opened later and later: with more clients than sessions they would
    /// evict each other as fast as the log takes it.
    /// </summary>
    private void BeginRegistration()
    {
        _registration = new Registration { IsNeeded = true };
        if (_sessionsInVain == 0)
        {
            Register();
            return;
        }

        _registration.NextStep = _now + Longer(_options.RetryInterval, _sessionsInVain);
        Wake(_registration.NextStep);
    }

    private void Register()
    {
        ulong attempt = NewAttempt();
        _registration.Attempt = attempt;
        _registration.Attempts++;
        _registration.NextStep = _now + Longer(_options.AttemptTimeout, _registration.Attempts);
        Wake(_registration.NextStep);
        _port.Send(attempt, EntryKind.RegisterSession, ReadOnlyMemory<byte>.Empty, _now);
    }

    /// <summary>
    /// Registers again while operations wait for the session. Otherwise a cluster with a long backlog would be kept busy by registrations that no
    /// operation uses.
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

        // A session that was opened and whose answer was lost is simply not used; it is evicted in time.
        _registration.Attempt = 0;
        if (status == CommandStatus.Unknown) _registration.Unknowns++;
        _registration.NextStep = _now + Backoff(_registration.Attempts, _registration.Unknowns);
        Wake(_registration.NextStep);
        if (status is not (CommandStatus.Overloaded or CommandStatus.StorageFull)) return;

        // They would be refused as well, and at their deadline it would look like no leader.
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
        operation.NextStep = _now + Longer(_options.AttemptTimeout, operation.Attempts);
        Wake(operation.NextStep);
        CommandBuffer command = operation.IsBufferSent ? CommandBuffer.Copy(operation.Command.Span) : operation.Command;
        operation.IsBufferSent = true;
        _port.Send(attempt, EntryKind.Command, command.Fill(_sessionId, operation.Sequence, _bySequence.Oldest), _now);
    }

    private void Repeat(Operation operation)
    {
        // An attempt without an answer may have been applied; so may any attempt whose answer says so.
        if (operation.Attempt != 0) operation.MayBeApplied = true;
        Attempt(operation);
    }

    private void OnOperationResult(Operation operation, CommandStatus status, ReadOnlySpan<byte> reply)
    {
        operation.Attempt = 0;

        // What memory, disk or a quota has no room for must not hold up the window, for renewals and deletions still pass.
        bool waitsForRoom = RefusalCodec.CauseIn(status, reply) is RefusalCause.MemoryInUse or RefusalCause.RateQuota or RefusalCause.QuotaUndecided;
        bool isInTheWay = (waitsForRoom || status == CommandStatus.StorageFull) && (long)(_bySequence.Next - operation.Sequence) > _options.WindowMax / 2;
        operation.IsPutOff = status == CommandStatus.Overloaded && waitsForRoom && !isInTheWay;
        operation.LastRefusal = status == CommandStatus.NoLeader || operation.IsPutOff ? reply.ToArray() : null;
        switch (status)
        {
            case CommandStatus.Applied:
                _sessionIsOfUse |= !IsOrphan(operation);
                Finish(operation, OperationOutcome.Applied, reply);
                break;
            case CommandStatus.Malformed:
                // An earlier attempt may have met a node with other limits or state machines.
                Finish(operation, operation.MayBeApplied ? OperationOutcome.Unknown : OperationOutcome.Malformed, reply);
                break;
            case CommandStatus.Unknown:
                operation.MayBeApplied = true;
                operation.Unknowns++;
                RetryLater(operation);
                break;
            case CommandStatus.Overloaded or CommandStatus.StorageFull when isInTheWay && operation.MayBeApplied:
                GiveUp(operation);
                break;
            case CommandStatus.NoLeader:
            case CommandStatus.SessionWindowExceeded:
            case CommandStatus.Overloaded when operation.IsPutOff:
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
            Settle(operation);
            Advance();
            return;
        }

        operation.NextStep = _now + Backoff(operation.Attempts, operation.Unknowns);
        Wake(operation.NextStep);
    }

    /// <summary>What may have happened is unknown, and nothing else is (X4).</summary>
    private void GiveUp(Operation operation)
    {
        bool unknown = operation.MayBeApplied || operation.Attempt != 0;
        bool isOverloaded = operation.IsPutOff && !_cancelled.Contains(operation.Id);
        if (unknown) Finish(operation, OperationOutcome.Unknown, default);
        else if (isOverloaded) Finish(operation, OperationOutcome.Overloaded, operation.LastRefusal);
        else Finish(operation, OperationOutcome.NoLeader, operation.IsPutOff ? null : operation.LastRefusal);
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
    /// Doubles from attempt to attempt: repeats must not be what keeps a slow cluster from catching up. An attempt whose fate is unknown may wait in the
    /// leader's queue, where each repeat joins it: these go on doubling, as far as those that are not answered at all.
    /// </summary>
    private TimeSpan Backoff(int attempts, int unknowns)
    {
        TimeSpan longer = _options.RetryInterval * (1L << Math.Clamp(unknowns - 1, 0, 30));
        return Max(Longer(_options.RetryInterval, attempts), Min(longer, Longer(_options.AttemptTimeout, unknowns)));
    }

    /// <summary>
    /// Doubles with each attempt. An attempt that is not answered in time is usually still in the leader's queue. A client that repeats it at a steady pace can
    /// fill a slow log faster than its entries are committed, for ever.
    /// </summary>
    private static TimeSpan Longer(TimeSpan first, int attempts) => new(checked(first.Ticks * (1 << Math.Clamp(attempts - 1, 0, BackoffDoublingsMax))));

    private ulong NewAttempt()
    {
        // 0 means "no attempt under way".
        if (++_nextAttempt == 0) _nextAttempt = 1;
        return _nextAttempt;
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
