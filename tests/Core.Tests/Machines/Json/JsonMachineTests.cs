using System.Buffers;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Json;

public sealed class JsonMachineTests
{
    /// <summary>Half of a surrogate pair, which feature level 0.1 cannot write.</summary>
    private const string NoUnicode = "\ud800";

    private readonly Text _machine = new() { PieceBytes = 3 };

    [Fact]
    public void A_command_is_its_JSON_and_the_checksum_of_that() => Assert.Equal(WithChecksum("\"ab\""), _machine.Encode("ab"));

    [Fact]
    public void The_digest_follows_each_command_and_readers_and_captures_each_publication()
    {
        ulong before = _machine.ComputeDigest();
        Assert.Equal(("ab", null), Apply(_machine.Encode("ab")));
        Assert.NotEqual(before, _machine.ComputeDigest());
        Assert.Equal("", _machine.State);
        Assert.Equal([Parts.Bytes("\u0001\"\"")], Pieces());
        _machine.Publish(1);
        Assert.Equal("ab", _machine.State);
    }

    [Theory]
    [InlineData("")]
    [InlineData("000000")]
    [InlineData("00000000")]
    [InlineData("22612200000000")]
    public void A_malformed_command_is_rejected_before_the_log_and_gets_an_error_reply_when_applied(string bytes)
    {
        Assert.False(_machine.CanApply(Convert.FromHexString(bytes)));
        Assert.Equal((null, nameof(FormatException)), Apply(Convert.FromHexString(bytes)));
    }

    [Theory]
    [InlineData("\"a\"", true)]
    [InlineData("null", false)]
    [InlineData("1", false)]
    public void An_intact_command_enters_the_log_only_if_it_is_of_the_command_type(string json, bool mayEnter) =>
        Assert.Equal(mayEnter, _machine.CanApply(WithChecksum(json)));

    [Fact]
    public void A_command_that_older_members_could_not_read_enters_the_log_only_at_level_0_2()
    {
        byte[] command = _machine.Encode(NoUnicode);
        Assert.True(_machine.CanApply(command));
        _machine.Level = FeatureLevel.First;
        Assert.False(_machine.CanApply(command));
        Assert.True(_machine.CanApply(_machine.Encode("\ud83d\ude00")));
    }

    [Fact]
    public void A_command_whose_reply_does_not_survive_JSON_fails_and_changes_nothing()
    {
        _machine.Step = (state, command) => (state + command, NoUnicode);
        Assert.Equal((null, nameof(NotSupportedException)), Apply(_machine.Encode("ab")));
        _machine.Publish(1);
        Assert.Equal("", _machine.State);
    }

    [Theory]
    [InlineData(typeof(OutOfMemoryException))]
    [InlineData(typeof(InsufficientExecutionStackException))]
    [InlineData(typeof(FileLoadException))]
    [InlineData(typeof(BadImageFormatException))]
    [InlineData(typeof(TypeLoadException))]
    [InlineData(typeof(MissingMethodException))]
    public void A_failure_that_is_local_to_this_process_is_thrown_and_not_turned_into_a_reply(Type failure)
    {
        _machine.Step = (_, _) => throw (Exception)Activator.CreateInstance(failure)!;
        Assert.Throws(failure, () => Apply(_machine.Encode("ab")));
    }

    [Fact]
    public void A_state_that_older_members_could_not_read_gives_no_snapshot()
    {
        _machine.Step = (_, command) => (NoUnicode, command);
        _machine.Level = FeatureLevel.First;
        Apply(_machine.Encode("ab"));
        _machine.Publish(1);
        Assert.Contains("dengine upgrade", Assert.Throws<CaptureFailedException>(Pieces).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_state_is_captured_in_pieces_with_the_last_one_marked_and_commands_continue_from_the_restored_state()
    {
        Apply(_machine.Encode("abcde"));
        _machine.Publish(1);
        List<byte[]> pieces = Pieces();
        Assert.Equal([Parts.Bytes("\0\"ab"), Parts.Bytes("\0cde"), Parts.Bytes("\u0001\"")], pieces);
        Apply(_machine.Encode("lost"));

        IStateRestore restore = _machine.BeginRestore();
        foreach (byte[] piece in pieces) restore.Read(piece);
        _machine.Restore(restore, 1);
        Assert.Equal("abcde", _machine.State);
        Assert.Equal(("abcdef", null), Apply(_machine.Encode("f")));
    }

    [Fact]
    public void A_restore_begins_with_the_initial_state_and_keeps_nothing_of_a_document_that_it_has_read()
    {
        Apply(_machine.Encode("lost"));
        IStateRestore restore = _machine.BeginRestore();
        _machine.Restore(restore, 1);
        Assert.Equal("", _machine.State);
        restore.Read("\u0001\"a\""u8);
        restore.Read("\u0001\"b\""u8);
        _machine.Restore(restore, 2);
        Assert.Equal("b", _machine.State);
    }

    [Theory]
    [InlineData("")]
    [InlineData("02226122")]
    [InlineData("0131")]
    public void A_piece_from_another_kind_of_machine_is_rejected(string piece) =>
        Assert.Throws<InvalidDataException>(() => _machine.BeginRestore().Read(Convert.FromHexString(piece)));

    private static byte[] WithChecksum(string json) => Parts.Bytes(json, (int)Crc32C.Compute(Parts.Bytes(json)));

    private (string? Reply, string? Failure) Apply(byte[] command)
    {
        var reply = new ArrayBufferWriter<byte>();
        _machine.Apply(new(1), command, reply);
        return (_machine.DecodeReply(reply.WrittenSpan, out string? failure), failure);
    }

    private List<byte[]> Pieces()
    {
        using IStateCapture capture = _machine.Capture();
        return CopyingWriter.Pieces(capture.WriteNext);
    }

    private sealed class Text() : JsonStateMachine<string, string, string>("", JsonSerializerOptions.Default)
    {
        public Func<string, string, (string, string)> Step { get; set; } = (state, command) => (state + command, state + command);

        protected override (string, string) Apply(string state, string command, ApplyContext context) => Step(state, command);
    }
}
