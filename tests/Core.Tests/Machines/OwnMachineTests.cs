using System.Buffers;
using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.Tests.Machines;

public sealed class OwnMachineTests : IStateMachineObserver
{
    private readonly List<string> _reported = [];
    private long _index;

    [Fact]
    public void A_command_or_a_snapshot_for_a_missing_machine_is_never_skipped()
    {
        using StateMachineSet has = new(new KeyValueStore(), new NamedStateMachine("ab", new Notes()));
        using StateMachineSet lacks = new(new KeyValueStore(), new NamedStateMachine("a", new Notes()));
        Copy(has, lacks);
        Apply(has, For("ab", "x"));

        Assert.False(lacks.CanApply(For("ab", "x")));
        Assert.Contains("\"ab\"", Assert.Throws<InvalidDataException>(() => Apply(lacks, For("ab", "x"))).Message, StringComparison.Ordinal);
        Assert.Contains("\"ab\"", Assert.Throws<InvalidDataException>(() => Copy(has, lacks)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_machine_gets_its_own_commands_and_pieces_in_whatever_order_they_were_added()
    {
        Notes a = new(), b = new();
        using StateMachineSet from = new(null, new("a", new Notes()), new("b", new Notes())), to = new(null, new("b", b, this), new("a", a));
        string large = new('x', 200_000);
        Assert.False(NamedStateMachine.TryReadReply(Apply(from, For("a", large)), out _));
        Assert.True(NamedStateMachine.TryReadReply(Apply(from, For("b", "small")), out _));
        Copy(from, to);
        Assert.Equal((large, "small", "restored"), (a.State.Single(), b.State.Single(), _reported.Single()));
    }

    [Fact]
    public void A_command_that_throws_has_no_effect_and_no_events()
    {
        var notes = new Notes();
        using StateMachineSet set = new(null, new NamedStateMachine("n", notes, this));
        notes.DecodeReply(Apply(set, For("n", "throw")).AsSpan(1), out string? failure);
        Apply(set, For("n", "kept"));
        Assert.Equal((nameof(TimeoutException), "kept"), (failure, notes.State.Single()));
        Assert.Equal(["failed 1", "kept"], _reported);
        Assert.Throws<FileNotFoundException>(() => Apply(set, For("n", "local")));
    }

    [Fact]
    public void A_command_of_another_version_is_rejected_before_the_log_and_stops_the_node_if_it_is_applied()
    {
        byte[] newer = new Holder<Pair>(new(0, 0)).Encode(new(1, 2));
        var older = new Holder<Single>(new(0));
        Assert.False(older.CanApply(newer));
        Assert.Throws<InvalidDataException>(() => Apply(older, newer));
        Assert.Throws<NotSupportedException>(() => older.Encode(new Pair(1, 2)));
    }

    [Fact]
    public void A_state_that_would_not_survive_a_snapshot_is_rejected_with_the_cause()
    {
        static void AssertRejected<T>(T state, string why) =>
            Assert.Contains(why, Assert.Throws<NotSupportedException>(() => new Holder<T>(state)).Message, StringComparison.Ordinal);

        AssertRejected((1, new List<int>()), "state.Item2 may change in place");
        AssertRejected(ImmutableDictionary<string, int>.Empty, "no fixed order");
        AssertRejected(ImmutableList.Create(new Settable()), "state[].Count may change in place");
        AssertRejected(new Hidden(), "state.Count would be missing");
        AssertRejected(ImmutableSortedSet.Create<string>(StringComparer.OrdinalIgnoreCase), "loses its comparer");
        AssertRejected(ImmutableSortedDictionary<(int, int), int>.Empty, "keys that JSON cannot write");
        AssertRejected(ImmutableList.Create<Single>(new Pair(1, 2)), "state[] is a Pair and comes back as a Single");
    }

    [Fact]
    public void A_command_that_would_lose_a_value_is_rejected_and_usual_ones_are_not()
    {
        static byte[] Encode<T>(T command) => new Sink<T>().Encode(command);

        Assert.Contains("command.Count", Assert.Throws<NotSupportedException>(() => Encode(new Hidden(5))).Message, StringComparison.Ordinal);
        Assert.NotEmpty(Encode((Guid.NewGuid(), DateTimeOffset.Now, DateTime.UtcNow, 1.10m, double.NaN, new Uri("http://a/b"), new byte[] { 1 })));
        Assert.NotEmpty(Encode<(IReadOnlyList<int?>, Dictionary<string, Single>, HashSet<string>)>(([1, null], new() { ["a"] = new(1) }, ["b"])));
    }

    [Fact]
    public void An_older_version_accepts_a_new_optional_parameter_until_it_is_used_and_no_new_enum_member()
    {
        var newer = new Sink<Optional>();
        Assert.True(new Sink<Single>().CanApply(newer.Encode(new(1))));
        Assert.False(new Sink<Single>().CanApply(newer.Encode(new(1, Tries: 0))));
        Assert.False(new Sink<DayOfWeek>().CanApply(new Sink<ConsoleColor>().Encode(ConsoleColor.Red)));
    }

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted) => _reported.Add(emitted.Text);

    void IStateMachineObserver.OnRestored() => _reported.Add("restored");

    void IStateMachineObserver.OnFailed(long index, Exception failure) => _reported.Add($"failed {index}");

    private static byte[] For(string name, string command) => [.. MachineName.ToPrefix(name), .. new Notes().Encode(command)];

    private byte[] Apply(IStateMachine machine, byte[] command)
    {
        var reply = new ArrayBufferWriter<byte>();
        machine.Apply(new(++_index), command, reply);
        machine.Publish(_index);
        return reply.WrittenSpan.ToArray();
    }

    private void Copy(StateMachineSet from, StateMachineSet to)
    {
        using IStateCapture capture = from.Capture();
        IStateRestore restore = to.BeginRestore();
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.Clear()) restore.Read(piece.WrittenSpan);
        to.Restore(restore, _index);
    }

    private record Single(int First);

    private sealed record Pair(int First, int Second) : Single(First);

    private sealed record Optional(int First, string? Tag = null, int Tries = 3, TimeSpan Wait = default, DayOfWeek Day = DayOfWeek.Friday);

    private sealed class Sink<T>() : JsonStateMachine<int, T, bool>(0)
    {
        protected override (int, bool) Apply(int state, T command, ApplyContext context) => (state, true);
    }

    private sealed class Settable
    {
        public int Count { get; set; }
    }

    private sealed class Hidden()
    {
        public Hidden(int count)
            : this() => Count = count;

        public int Count { get; }
    }

    private sealed class Holder<T>(T initial) : JsonStateMachine<T, T, bool>(initial)
    {
        protected override (T, bool) Apply(T state, T command, ApplyContext context) => (command, true);
    }

    private sealed class Notes() : JsonStateMachine<ImmutableList<string>, string, string>([])
    {
        protected override (ImmutableList<string>, string) Apply(ImmutableList<string> state, string command, ApplyContext context)
        {
            context.Emit(command);
            if (command == "local") throw new FileNotFoundException();
            return command == "throw" ? throw new TimeoutException() : (state.Add(command), command);
        }
    }
}
