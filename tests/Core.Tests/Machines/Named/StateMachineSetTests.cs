using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.Tests.StateMachine.Applying;

namespace DEngine.Core.Tests.StateMachine.Named;

/// <summary>A store and the machines "a" and "b" over one log.</summary>
public sealed class StateMachineSetTests : IStateMachineObserver, IDisposable
{
    private static readonly byte[] A = MachineName.ToPrefix("a"), B = MachineName.ToPrefix("b");

    private readonly TracedMachine _store = new(), _a = new(), _b = new();
    private readonly List<string> _reported = [];
    private readonly StateMachineSet _set;
    private long _index;

    public StateMachineSetTests() => _set = new StateMachineSet(_store, new("b", _b), new("a", _a, this));

    private string States => string.Join('|', new[] { _store, _a, _b }.Select(machine => string.Join(',', machine.State)));

    public void Dispose()
    {
        foreach (IDisposable part in (IDisposable[])[_set, _store, _a, _b]) part.Dispose();
    }

    void IStateMachineObserver.OnEvent(StateMachineEvent emitted) =>
        _reported.Add($"{emitted.Text} at {emitted.Index}, published {_store.Published} {_b.Published}");

    void IStateMachineObserver.OnRestored() => _reported.Add($"restored {_a.Published}");

    void IStateMachineObserver.OnFailed(long index, Exception failure) => _reported.Add($"failed {index}");

    [Fact]
    public void A_command_goes_to_the_machine_that_it_names_and_any_other_to_the_store()
    {
        Assert.Equal(Parts.Bytes("s"), Apply("s"));
        Assert.Equal([1, (byte)'x'], Apply(A, "x"));
        Assert.Equal([1, (byte)'y'], Apply(A, "y"));
        Assert.Equal([1, (byte)'z'], Apply(B, "z"));
        Assert.Equal("s|x,y|z", States);
    }

    [Fact]
    public void A_named_machine_validates_its_command_without_the_name()
    {
        Assert.True(_set.CanApply(Parts.Bytes(A, "x")) && _set.CanApply(Parts.Bytes(B, "x")) && _set.CanApply("s"u8));
        Assert.False(_set.CanApply(Parts.Bytes(A, "?")));
    }

    [Fact]
    public void Without_a_store_its_commands_and_pieces_are_rejected_with_an_explanation()
    {
        using var set = new StateMachineSet(null, new NamedStateMachine("a", _a));
        using IStateRestore restore = set.BeginRestore();
        Assert.False(set.CanApply("s"u8));
        var rejected = Assert.Throws<InvalidDataException>(() => set.Apply(new(7), "s"u8, new ArrayBufferWriter<byte>()));
        Assert.StartsWith("Entry 7 is a command for the key-value store", rejected.Message, StringComparison.Ordinal);
        rejected = Assert.Throws<InvalidDataException>(() => restore.Read("s"u8));
        Assert.StartsWith("A snapshot holds the key-value store", rejected.Message, StringComparison.Ordinal);
        Assert.Equal((0UL, 0UL, 0UL), (set.StateDigest, set.ComputeDigest(), restore.StateDigest));
    }

    [Fact]
    public void Events_come_once_and_only_when_every_machine_has_published()
    {
        Apply(A, "x");
        Apply(A, "y");
        Assert.Empty(_reported);
        _set.Publish(2);
        _set.Publish(3);
        Assert.Equal(["x at 1, published 2 2", "y at 2, published 2 2"], _reported);
        Assert.Equal(3, _a.Published);
    }

    [Fact]
    public void A_failure_discards_only_the_events_of_its_own_command()
    {
        var events = new EventBuffer(this);
        (new ApplyContext(1) with { Events = events }).Emit("kept");
        (new ApplyContext(2) with { Events = events }).Emit("lost");
        events.OnFailed(2, new TimeoutException());
        events.Flush();
        Assert.Equal(["failed 2", "kept at 1, published 0 0"], _reported);
    }

    [Fact]
    public void A_machine_is_in_the_digests_from_its_first_command_and_in_snapshots_once_that_is_published()
    {
        Assert.Equal((_store.StateDigest, _store.ComputeDigest()), (_set.StateDigest, _set.ComputeDigest()));
        Apply(B, "z");
        Assert.Equal((_store.StateDigest + _b.StateDigest, _store.ComputeDigest() + _b.ComputeDigest()), (_set.StateDigest, _set.ComputeDigest()));
        Assert.Empty(Pieces());
        _set.Publish(1);
        Assert.Equal([B, Parts.Bytes(B, "z")], Pieces());
    }

    [Fact]
    public void A_snapshot_has_the_store_and_then_each_machine_by_name()
    {
        foreach (byte[] command in (byte[][])[Parts.Bytes(B, "z"), Parts.Bytes(A, "x"), Parts.Bytes("s"), Parts.Bytes(A, "y"), Parts.Bytes("t")])
            Apply(command);
        _set.Publish(_index);
        Assert.Equal([Parts.Bytes("s"), Parts.Bytes("t"), A, Parts.Bytes(A, "x"), Parts.Bytes(A, "y"), B, Parts.Bytes(B, "z")], Pieces());
        Assert.Equal((0, 0, 0), (_store.OpenCopies, _a.OpenCopies, _b.OpenCopies));
    }

    [Fact]
    public void A_restored_set_has_the_digest_and_writes_the_pieces_that_it_was_made_of()
    {
        byte[][] pieces = [Parts.Bytes("s"), A, Parts.Bytes(A, "x"), Parts.Bytes(A, "y"), B];
        IStateRestore restore = Read(pieces);
        _set.Restore(restore, 9);
        Assert.Equal(("s|x,y|", 3003UL, 3003UL), (States, restore.StateDigest, _set.StateDigest));
        Assert.Equal((9, 9, "restored 9"), (_store.Published, _b.Published, Assert.Single(_reported)));
        Assert.Equal(pieces, Pieces());
    }

    [Fact]
    public void A_machine_that_a_snapshot_lacks_is_emptied_if_it_was_used_and_leaves_no_trace()
    {
        Apply(B, "z");
        _set.Publish(1);
        _set.Restore(Read(), 9);
        Assert.Equal(("||", 0, 1, 9, 9), (States, _a.Restores, _b.Restores, _a.Published, _b.Published));
        Assert.Equal(_store.StateDigest, _set.StateDigest);
        Assert.Empty(Pieces());
    }

    [Fact]
    public void A_disposed_restore_releases_every_part()
    {
        Read(B).Dispose();
        Assert.Equal((0, 0, 0), (_store.OpenCopies, _a.OpenCopies, _b.OpenCopies));
    }

    [Fact]
    public void The_set_disposes_of_the_store_and_of_every_machine()
    {
        _set.Dispose();
        Assert.True(_store.IsDisposed && _a.IsDisposed && _b.IsDisposed);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(NamedStateMachine.ReplyBytesMax, true)]
    [InlineData(NamedStateMachine.ReplyBytesMax + 1, false)]
    public void A_reply_beyond_the_limit_is_left_out_and_the_next_one_is_complete(int length, bool isKept)
    {
        Assert.Equal(isKept, NamedStateMachine.TryReadReply(Apply(A, new string('x', length)), out ReadOnlyMemory<byte> reply));
        Assert.Equal(isKept ? length : 0, reply.Length);
        Assert.Equal([1, (byte)'y'], Apply(A, "y"));
    }

    [Theory]
    [InlineData("aZ09_-.", 1, true)]
    [InlineData("a", 64, true)]
    [InlineData("a", 65, false)]
    [InlineData("a", 0, false)]
    [InlineData("a b", 1, false)]
    [InlineData("é", 1, false)]
    public void A_name_has_1_to_64_plain_characters(string signs, int times, bool isName)
    {
        string name = string.Concat(Enumerable.Repeat(signs, times));
        if (isName) Assert.Equal([0xFF, 0xFF, 0xFF, 0xFF, (byte)name.Length, .. Parts.Bytes(name)], MachineName.ToPrefix(name));
        else Assert.Throws<ArgumentException>(() => MachineName.ToPrefix(name));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("FFFFFFFF", null)]
    [InlineData("FFFFFFFF0261", null)]
    [InlineData("FFFFFFFE026162", null)]
    [InlineData("FFFFFFFF026162", "ab")]
    [InlineData("FFFFFFFF02616263", "ab")]
    public void Only_the_complete_marker_with_the_complete_name_identifies_a_machine(string bytes, string? name) =>
        Assert.Equal(name, MachineName.Of(Convert.FromHexString(bytes)));

    private byte[] Apply(params object[] parts)
    {
        var reply = new ArrayBufferWriter<byte>();
        _set.Apply(new(++_index), Parts.Bytes(parts), reply);
        return reply.WrittenSpan.ToArray();
    }

    private List<byte[]> Pieces()
    {
        using IStateCapture capture = _set.Capture();
        return CopyingWriter.Pieces(capture.WriteNext);
    }

    private IStateRestore Read(params byte[][] pieces)
    {
        IStateRestore restore = _set.BeginRestore();
        foreach (byte[] piece in pieces) restore.Read(piece);
        return restore;
    }
}
