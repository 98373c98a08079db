using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;
using DEngine.StateMachines;

namespace DEngine.Archive.Replay;

/// <summary>
/// One instance of the application's code in a replay. It runs in a node's own <see cref="Replica"/>, so it halts wherever a node would. It takes
/// one step at a time. A step is what one log entry requires of the state machine, such as applying a command.
/// </summary>
internal sealed class ReplayedCode : IStateMachineObserver, IDisposable
{
    private readonly NamedStateMachine _code;
    private readonly StateMachineSet _set;
    private readonly Replica _replica;
    private readonly ArrayBufferWriter<byte> _reply = new();
    private ServiceData _dataBefore = ServiceData.Blank;
    private MachineStep _step;

    /// <param name="name">The name of the state machine.</param>
    /// <param name="machine">An empty instance of the state machine.</param>
    /// <param name="saved">The state to start from. If the code cannot read it, <see cref="Halt"/> gives the reason.</param>
    public ReplayedCode(string name, IStateMachine machine, MachineImage saved)
    {
        _set = new StateMachineSet(store: null, _code = new NamedStateMachine(name, machine, this));
        _set.OnLevel(FeatureLevel.Fourth);
        (_replica, Index) = (_set.Find(name)!, saved.Index);
        PartRestore? part = saved.Header.IsInitial ? null : new PartRestore(_code, saved.Header, hasSteps: false, isIsolated: true);
        part?.Begin();
        foreach (byte[] piece in saved.Pieces()) part?.Read(piece);
        part?.End();
        _replica.Restore(part, Index);
        NoteHalt();
    }

    public IStateMachine Machine => _code.Machine;

    public int Version => _code.Version;

    /// <inheritdoc cref="Replica.CheckedShape"/>
    public uint Shape => _replica.CheckedShape;

    /// <summary>The size of the state when it was last saved, hashed or read.</summary>
    public long Bytes => _code.Bytes;

    /// <summary>The log index of the last step.</summary>
    public long Index { get; private set; }

    /// <summary>The reason why a node would halt with this code, or null if it would continue.</summary>
    public string? Halt { get => field ?? _replica.Fault?.Cause; private set; }

    /// <summary>The exception that the last step threw, whether it halts the state machine or only fails the command.</summary>
    public Exception? Thrown { get; private set; }

    /// <summary>A human-readable description of the last step, or null if the step was the engine's own.</summary>
    public StateMachineCommand? Command => RecentLog.Of(_replica).Commands is [.., var last] && last.Index == Index ? last : null;

    /// <summary>The outcome of the last step. For an exception, only its type is included, as in comparisons between nodes.</summary>
    public ReadOnlyMemory<byte> Reply => Halt is { } halt ? Encoding.UTF8.GetBytes($"halts: {halt}")
        : Thrown is { } thrown ? Encoding.UTF8.GetBytes($"throws {thrown.GetType().Name}")
        : _step is { Kind: StepKind.Service, IsBatch: false } && ServiceReply.TryRead(_reply.WrittenMemory) is { } reply
            ? reply.Status == ServiceStatus.Ok ? reply.Body : Encoding.UTF8.GetBytes($"{reply.Status}")
        : NamedStateMachine.TryReadReply(_reply.WrittenMemory, out ReadOnlyMemory<byte> own) ? own : default;

    /// <summary>The reply to each command, if the last step was a batch whose caller would have received them. Otherwise it is empty.</summary>
    public ReadOnlyMemory<byte>[] BatchCommandReplies =>
        _step.IsBatch && Halt is null && NamedStateMachine.TryReadReply(_reply.WrittenMemory, out ReadOnlyMemory<byte> all)
            ? BatchReplies.Split(all, _step.CommandCount) : [];

    /// <summary>A digest of all timers that were set or cancelled, all calls and all stored events.</summary>
    public ulong DataDigest => Data.Digest;

    private ServiceData Data => _code.Service?.Applied ?? ServiceData.Blank;

    public void Take(in ArchivedStep archived)
    {
        MachineStep step = archived.Step;
        _reply.ResetWrittenCount();
        (Index, _step, _dataBefore, Thrown) = (step.Index, step, Data, null);
        if (!archived.IsSkipped) _replica.Take(step, _reply);
        else if (step.Kind == StepKind.Service) _code.Service?.Skip(step.Context, step.Bytes);

        // Do not publish after the Begin step, because the first command follows its initial state within the same entry.
        if (step.Kind != StepKind.Begin) _set.Publish(Index);
        _replica.OnSnapshot(Index - 1);
        if (step.Kind == StepKind.Check && _replica.IsRunning) HashState();
        NoteHalt();
    }

    /// <summary>Describes one command of the last step, which was a batch that has <see cref="BatchCommandReplies"/>.</summary>
    public StateMachineCommand CommandAt(int position)
    {
        ReadOnlyMemory<byte> reply = BatchCommandReplies[position];
        return Command! with
        {
            Message = $"position {position} in a batch of {_step.CommandCount}",
            Command = Excerpt(CommandBatch.CommandAt(_step.Bytes.Span, position), RecentCommands.CommandBytesMax),
            Reply = reply.IsEmpty ? null : Excerpt(reply.Span, RecentCommands.ReplyBytesMax),
        };

        static ByteExcerpt Excerpt(ReadOnlySpan<byte> bytes, int lengthMax) => new(bytes[..Math.Min(bytes.Length, lengthMax)].ToArray(), bytes.Length);
    }

    /// <summary>Halts if this code has a different default value for a stored member than the cluster's code.</summary>
    public void CheckDefaults(MachineCode ofCluster)
    {
        _replica.Record.Code = ofCluster;
        if (Halt is null) _ = _replica.HaltsForChangedDefault(Index);
    }

    /// <returns>The saved state, or null if the code cannot save its state, in which case it has halted.</returns>
    public MachineImage? Save()
    {
        using var job = new MachineJob.Read(_code.Capture(), new CopiedImage(new ImageHeader(Index)));
        job.Finish();
        _code.Bytes = job.Bytes;
        if (job.Failure is not { } failure) return job.Written;
        (Halt, Thrown) = ($"the application's code cannot save the state as of entry {Index} ({MachineFault.Quote(failure)})", failure);
        return null;
    }

    /// <summary>Returns the state as JSON or, for a custom state machine, in the format in which it is saved.</summary>
    public byte[] DescribeState()
    {
        var text = new ArrayBufferWriter<byte>();
        foreach (ReadOnlyMemory<byte> part in _code.Service?.CaptureJson() ?? (Save()?.Pieces() ?? []).Select(static piece => (ReadOnlyMemory<byte>)piece))
            text.Write(part.Span);
        return text.WrittenSpan.ToArray();
    }

    /// <summary>Describes the events that the last step emitted.</summary>
    public string DescribeEvents() =>
        Join(Data.Events.After(_dataBefore.Events.Newest.Number).Select(static stored => $"{stored.Name} {Encoding.UTF8.GetString(stored.Json.Span)}"),
            "emits no event");

    /// <summary>Describes the last step's changes to timers, and the calls that it made.</summary>
    public string DescribeTimers() => Join(
        TimersOf(Data).Except(TimersOf(_dataBefore))
            .Select(static timer => $"sets \"{timer.Key}\" for {DueOf(timer)}: {timer.Message} {Encoding.UTF8.GetString(timer.Json)}")
            .Concat(TimersOf(_dataBefore).Where(timer => Data.Timers.Find(timer.Key) is null).Select(static timer => $"ends \"{timer.Key}\""))
            .Concat(Data.PendingCalls.All.Where(call => call.Id.Index == Index)
            .Select(static call => $"calls \"{call.Id.Key}\": {call.Message} {Encoding.UTF8.GetString(call.Json)}")),
        "changes no timer");

    public void Dispose() => _set.Dispose();

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted)
    {
    }

    void IStateMachineObserver.OnRestored()
    {
    }

    void IStateMachineObserver.OnFailed(long index, Exception failure) => Thrown = failure;

    private static IEnumerable<PendingTimer> TimersOf(ServiceData data) => data.Timers.Delayed.Concat(data.Timers.Dated);

    private static string DueOf(PendingTimer timer) => timer.IsDated ? $"{MachineView.DateOf(timer):O}" : $"{timer.Due:c}";

    private static string Join(IEnumerable<string> parts, string none) => string.Join("; ", parts.DefaultIfEmpty(none));

    private void HashState()
    {
        using MachineJob? job = _replica.BeginJob(snapshot: default);
        if (job is null) return;
        job.Finish();
        _ = _replica.OnJobDone(job);
    }

    private void NoteHalt() => _set.DeliverEvents(happened => Thrown = (happened as MachineHalted)?.Failure ?? Thrown);
}
