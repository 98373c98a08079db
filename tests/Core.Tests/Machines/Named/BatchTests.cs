using System.Buffers;
using System.Text;
using DEngine.Core.Service;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.StateMachine.Named;

/// <summary>The commands of a batch share a log entry, and otherwise behave as single commands do.</summary>
public sealed class BatchTests : IStateMachineObserver, IDisposable
{
    private static readonly byte[] Prefix = MachineName.ToPrefix("sum");

    private readonly Sum _sum = new();
    private readonly List<string> _events = [];
    private readonly Wrapper _wrapper;
    private readonly NamedStateMachine _code;
    private readonly StateMachineSet _set;
    private readonly Applier _applier;

    public BatchTests()
    {
        _set = new StateMachineSet(store: null, _code = new NamedStateMachine("sum", _wrapper = new Wrapper(_sum), this));
        _applier = new Applier(_set, new SessionOptions());
    }

    [Fact]
    public void A_retried_batch_is_applied_once_and_gets_the_same_replies()
    {
        Assert.True(SessionReply.TryReadSessionId(Apply(EntryKind.RegisterSession, default, ApplyStatus.Applied), out ulong session));
        ReadOnlyMemory<byte> payload = Batch(1, 2, 3).Fill(session, 1, 1);
        byte[] first = Apply(EntryKind.Command, payload, ApplyStatus.Applied);
        Assert.Equal(first, Apply(EntryKind.Command, payload, ApplyStatus.Duplicate));
        Assert.Equal(6, _sum.State);
    }

    [Fact]
    public void Every_command_gets_its_own_IDs_even_in_a_wrapped_JSON_state_machine()
    {
        string[] ids = [.. Send(1, 1, 1), .. Send(1, 1, 1)];
        Assert.Equal(6, ids.Select(id => Guid.Parse(id.Trim('"'))).Distinct().Count());
    }

    [Fact]
    public void A_command_that_fails_discards_only_its_own_events()
    {
        Assert.Equal("!ArgumentOutOfRangeException", Send(1, 0, 2)[1]);
        Assert.Equal(["1", "2"], _events);
    }

    [Theory]
    [InlineData(-1, -2, true)]
    [InlineData(-1, 2, false)]
    [InlineData(1, -2, false)]
    public void A_batch_counts_as_shrinking_the_state_only_if_all_its_commands_do(int first, int second, bool shrinks) =>
        Assert.Equal(shrinks, _code.Shrinks(ClassifiedCommand.Of(Batch(first, second).Span)));

    [Fact]
    public void A_truncated_batch_is_rejected()
    {
        byte[] batch = Batch(1, 2).Span.ToArray();
        for (int length = Prefix.Length + 2; length <= batch.Length; length++) Assert.Equal(length == batch.Length, _set.CanApply(batch.AsSpan(0, length)));
    }

    [Fact]
    public void A_request_from_the_network_cannot_hold_a_batch() =>
        Assert.Equal(Rejection.Unreadable, new RequestLimits(new TxnRules(100, 100)).RejectionOf(EntryKind.Command, Batch(1).Fill(0, 0, 0).Span));

    [Fact]
    public void A_JSON_state_machine_applies_a_batch_from_before_its_application_was_rolled_back()
    {
        var unwrapped = new Sum();
        using var set = new StateMachineSet(store: null, new NamedStateMachine("sum", unwrapped));
        set.Apply(new ApplyContext(Index: 1) { Level = FeatureLevel.Newest }, Batch(1, 2, 3).Span, new ArrayBufferWriter<byte>());
        set.Publish(1);
        Assert.Equal(6, unwrapped.State);
    }

    [Fact]
    public void A_service_message_may_have_the_name_under_which_earlier_releases_see_a_batch()
    {
        var service = new Namesake();
        using var set = new StateMachineSet(store: null, new NamedStateMachine("sum", service));
        CommandBuffer call = new ServiceCommand.Call("DEngine.Batch", "", """{"Change":5}"""u8.ToArray(), IsRemote: false).Encode(Prefix);
        set.Apply(new ApplyContext(Index: 1) { Level = FeatureLevel.Newest }, call.Span, new ArrayBufferWriter<byte>());
        set.Publish(1);
        Assert.Equal(5, service.State);
    }

    [Fact]
    public void A_halt_blames_no_command_if_the_code_throws_after_the_last_one()
    {
        _wrapper.FailsToDigest = true;
        _ = Apply(EntryKind.Command, Batch(1, 2).Fill(0, 0, 0), ApplyStatus.Applied);
        Assert.Contains("has failed on the batch at entry 1", _set.Find("sum")!.Outage, StringComparison.Ordinal);
    }

    public void Dispose() => _set.Dispose();

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted) => _events.Add(emitted.Text);

    void IStateMachineObserver.OnRestored()
    {
    }

    void IStateMachineObserver.OnFailed(long index, Exception failure)
    {
    }

    private CommandBuffer Batch(params int[] changes) => CommandBatch.Encode(Prefix, [.. changes.Select(change => _sum.Encode(change))]);

    private string[] Send(params int[] changes)
    {
        byte[] kept = Apply(EntryKind.Command, Batch(changes).Fill(0, 0, 0), ApplyStatus.Applied);
        Assert.True(NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> replies));
        return [.. BatchReplies.Split(replies, changes.Length).Select(reply => Encoding.UTF8.GetString(reply.Span))];
    }

    private byte[] Apply(EntryKind kind, ReadOnlyMemory<byte> payload, ApplyStatus expected)
    {
        var entry = new Entry(new LogPosition(Term: 1, _applier.AppliedIndex + 1), kind, payload) { Stamp = new EntryStamp(default, FeatureLevel.Newest) };
        Assert.Equal(expected, _applier.Apply(entry, out ReadOnlySpan<byte> reply));
        byte[] copy = reply.ToArray();
        _applier.Publish();
        return copy;
    }

    private sealed class Sum() : JsonStateMachine<int, int, Guid>(0)
    {
        protected override (int, Guid) Apply(int sum, int change, ApplyContext context)
        {
            context.Emit($"{change}");
            ArgumentOutOfRangeException.ThrowIfZero(change);
            return (sum + change, context.NewGuid());
        }

        protected override bool Shrinks(int change) => change < 0;
    }

    [MessageName("DEngine.Batch")]
    private sealed record Add(int Change) : ICommand<int>;

    private sealed class Namesake : ReplicatedService<int>
    {
        public Namesake()
            : base(0) => AddCommand<Add, int>((sum, add, _) => (sum + add.Change, sum));
    }

    private sealed class Wrapper(IStateMachine inner) : IStateMachine
    {
        public bool FailsToDigest { get; set; }

        public ulong StateDigest => FailsToDigest ? throw new InvalidOperationException("The digest is not available.") : 0ul;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => inner.Apply(context, command, reply);

        public bool Shrinks(ReadOnlySpan<byte> command) => inner.Shrinks(command);

        public void Publish(long appliedIndex) => inner.Publish(appliedIndex);

        public IStateCapture Capture() => inner.Capture();

        public IStateRestore BeginRestore() => inner.BeginRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => inner.Restore(restore, appliedIndex);
    }
}
