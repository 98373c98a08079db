using System.Globalization;
using System.Text;
using System.Text.Unicode;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Records the most recent commands that one replica has executed, for operators. They are not replicated or saved. The start of each command is copied into a
/// reusable slot, so no log frame is kept alive, and nothing is allocated once the ring has wrapped around. Use it only on the event loop.
/// </summary>
internal sealed class RecentCommands
{
    public const int CountMax = 100;
    public const int CommandBytesMax = 512;
    public const int ReplyBytesMax = 256;

    private const int KeyBytesMax = 128;

    private readonly Slot?[] _slots = new Slot?[CountMax];
    private int _next;
    private int _count;

    /// <summary>The slot of the step in progress, or null if that step is not recorded.</summary>
    private Slot? _current;
    private bool _isBatch;

    /// <summary>The database that decodes the reply of the step in progress, or null if that step is not a database's command.</summary>
    private IDatabaseStateMachine? _database;

    /// <summary>Returns copies of the recorded commands, oldest first.</summary>
    public RecentCommand[] ToArray() => [.. Enumerable.Range(0, _count).Select(place => FromEnd(_count - place).Copy())];

    /// <summary>
    /// Records a step before it is executed. The step counts as the cause of a halt until its outcome is reported. The engine's own steps are not recorded,
    /// because the progress of event handlers would crowd out the commands.
    /// </summary>
    /// <param name="step">The step, which may be of any kind.</param>
    /// <param name="service">The state machine's service, or null if it is a custom state machine or this application does not have it.</param>
    /// <param name="database">The state machine if it is a database, and otherwise null.</param>
    public void OnExecuting(in MachineStep step, ServiceCore? service, IDatabaseStateMachine? database = null)
    {
        (_current, _isBatch, _database) = (null, step.IsBatch, step.Kind == StepKind.Command ? database : null);
        ReadOnlySpan<byte> bytes = step.Bytes.Span;
        switch (step.Kind)
        {
            case StepKind.Command when database is not null && DatabaseCommand.TryRead(bytes, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> json):
                BeginNamed(step, name, json);
                break;
            case StepKind.Command:
                // The command of a JSON state machine ends with its checksum.
                Begin(step, RecentKind.Command).Command.Set(service is not null && bytes.Length > sizeof(uint) ? bytes[..^sizeof(uint)] : bytes);
                break;
            case StepKind.Service when _isBatch:
                BeginBatch(step);
                break;
            case StepKind.Service when ServiceCommand.IsCall(bytes):
                Slot call = Begin(step, RecentKind.Command);
                bytes = bytes[1..];
                call.Message.Set(TakeField(ref bytes));
                call.Key.Set(TakeField(ref bytes));
                call.Command.Set(TakeField(ref bytes));
                break;
            case StepKind.Service when ServiceCommand.MayRunStoredCommand(bytes)
                && ServiceCommand.TryRead(step.Bytes) is var entry and not ServiceCommand.Resolve { IsRetry: false }
                && service?.Applied.KeptFor(entry, ServiceTime.Of(step.Context)) is { } kept:
                Slot slot = Begin(step, kept.IsTimer ? RecentKind.Timer : RecentKind.CallResult);
                slot.Message.Append(kept.Message);
                slot.Key.Append(kept.Key);
                if (kept.IsTimer || kept.Outcome == CallOutcome.Answered) slot.Command.Set(kept.IsTimer ? kept.Json : kept.Body.Span);
                else slot.Command.Append(kept.Outcome == CallOutcome.Failed ? $"failed: {Encoding.UTF8.GetString(kept.Body.Span)}" : "given up");
                break;
            case StepKind.Version:
                _ = Begin(step, RecentKind.Version);
                break;
        }
    }

    public void OnSkipped() => _current?.Outcome = RecentOutcome.Skipped;

    /// <summary>Shows the command that has thrown in place of the batch's first command.</summary>
    public void OnBatchHalted(in MachineStep batch, int position) => _current?.Command.Set(CommandBatch.CommandAt(batch.Bytes.Span, position));

    public void OnApplied(ReadOnlySpan<byte> reply)
    {
        ReadOnlySpan<byte> shown = _isBatch ? BatchReplies.First(reply) : reply;
        if (_database is { } database && !reply.IsEmpty && !database.TryReadResult(reply, out shown))
        {
            OnFailed(Encoding.UTF8.GetBytes(database.DescribeRollback(reply)), failure: null);
            return;
        }

        _current?.Outcome = RecentOutcome.Applied;
        _current?.Reply.Set(shown);
    }

    /// <summary>Records the outcome of a command of a service or a JSON state machine, whose reply shows whether the command has failed.</summary>
    /// <param name="kind">The kind of the step.</param>
    /// <param name="replyBytes">A <see cref="ServiceReply"/>, or the reply of a JSON state machine.</param>
    /// <param name="failure">The exception that the command threw, or null if there was none or it is not known.</param>
    public void OnReplied(StepKind kind, ReadOnlySpan<byte> replyBytes, Exception? failure)
    {
        if (kind == StepKind.Command)
        {
            if (replyBytes is [(byte)'!', .. var name]) OnFailed(name, failure);
            else OnApplied(replyBytes);
        }
        else if (replyBytes is [_, var status, .. var body])
        {
            if (status == (byte)ServiceStatus.Ok) OnApplied(body);
            else OnFailed(status == (byte)ServiceStatus.KeyReused ? "The idempotency key belongs to a command that was already applied."u8 : body, failure);
        }
    }

    public void OnFailed(ReadOnlySpan<byte> name, Exception? failure)
    {
        if (_current is not { } slot) return;
        slot.Outcome = RecentOutcome.Failed;
        slot.Reply.Set(name);
        if (failure?.Message is not { } message) return;
        slot.Reply.Append(": ");
        slot.Reply.Append(message);
    }

    /// <summary>
    /// Reads one field of a <see cref="ServiceCommand.Call"/>, and advances past it. Unlike <see cref="ServiceCommand.TryRead"/>, it does not allocate.
    /// </summary>
    private static ReadOnlySpan<byte> TakeField(scoped ref ReadOnlySpan<byte> rest)
    {
        long length = 0;
        int at = 0;
        for (bool goesOn = true; goesOn && at < Math.Min(rest.Length, 5); at++)
        {
            length |= (long)(rest[at] & 0x7F) << (7 * at);
            goesOn = rest[at] >= 0x80;
        }

        ReadOnlySpan<byte> field = rest.Slice(at, (int)Math.Min(length, rest.Length - at));
        rest = rest[(at + field.Length)..];
        return field;
    }

    /// <summary>Records a database's command. Commits of transactions that have only read would crowd out the writes.</summary>
    private void BeginNamed(in MachineStep step, ReadOnlySpan<byte> name, ReadOnlySpan<byte> json)
    {
        bool isCommit = CommitContents.TryRead(step.Bytes.Span, json, out CommitContents commit);
        if (isCommit && !commit.HasWrites) return;
        Slot slot = Begin(step, RecentKind.Command);
        slot.Message.Set(name);
        slot.Command.Set(isCommit ? "["u8 : json);
        if (isCommit) slot.Command.Append(commit.Transactions);
    }

    /// <summary>Records a batch in one slot, which holds the batch's size and its first command.</summary>
    private void BeginBatch(in MachineStep step)
    {
        Slot slot = Begin(step, RecentKind.Command);
        Span<byte> name = stackalloc byte[NamePrefix.NameLengthMax];
        _ = Utf8.TryWrite(name, CultureInfo.InvariantCulture, $"batch of {step.CommandCount}", out int length);
        slot.Message.Set(name[..length]);
        slot.Command.Set(CommandBatch.CommandAt(step.Bytes.Span, 0));
    }

    private Slot FromEnd(int place) => _slots[(_next - place + CountMax) % CountMax]!;

    private Slot Begin(in MachineStep step, RecentKind kind)
    {
        // A replica that recovers from a halt executes its steps again, and the new outcomes replace the old ones.
        while (_count > 0 && FromEnd(1).Index >= step.Index) (_next, _count) = ((_next + CountMax - 1) % CountMax, _count - 1);
        Slot slot = _current = _slots[_next] ??= new Slot();
        (_next, _count) = ((_next + 1) % CountMax, Math.Min(_count + 1, CountMax));
        slot.Reset(step.Context, kind);
        return slot;
    }

    private sealed class Slot
    {
        private long _dateMs;
        private string? _caller;
        private RecentKind _kind;

        public long Index { get; private set; }

        public RecentOutcome Outcome { get; set; }

        public Field Message { get; } = new(NamePrefix.NameLengthMax);

        public Field Key { get; } = new(KeyBytesMax);

        public Field Command { get; } = new(CommandBytesMax);

        public Field Reply { get; } = new(ReplyBytesMax);

        public void Reset(in ApplyContext context, RecentKind kind)
        {
            (Index, _dateMs, _caller, _kind, Outcome) = (context.Index, context.DateMs, context.Caller, kind, RecentOutcome.Halted);
            Message.Clear();
            Key.Clear();
            Command.Clear();
            Reply.Clear();
        }

        public RecentCommand Copy() =>
            new(Index, _dateMs, _caller, _kind, Outcome, Encoding.UTF8.GetString(Message.Copy().Start), Key.Copy(), Command.Copy(), Reply.Copy());
    }

    /// <summary>Stores the first bytes of the data that it is given, and the total length.</summary>
    private sealed class Field(int bytesMax)
    {
        private readonly byte[] _start = new byte[bytesMax];
        private int _kept;
        private int _length;

        public void Clear() => _kept = _length = 0;

        public void Set(ReadOnlySpan<byte> bytes)
        {
            (_kept, _length) = (Math.Min(bytes.Length, _start.Length), bytes.Length);
            bytes[.._kept].CopyTo(_start);
        }

        public void Append(ReadOnlySpan<byte> bytes)
        {
            int count = Math.Min(bytes.Length, _start.Length - _kept);
            bytes[..count].CopyTo(_start.AsSpan(_kept));
            (_kept, _length) = (_kept + count, _length + bytes.Length);
        }

        public void Append(string text)
        {
            _ = Utf8.FromUtf16(text, _start.AsSpan(_kept), out _, out int written);
            (_kept, _length) = (_kept + written, _length + Encoding.UTF8.GetByteCount(text));
        }

        public Excerpt Copy() => new(_start[.._kept], _length);
    }
}
