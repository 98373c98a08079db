using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.Sessions;

/// <summary>The sessions as other nodes see them: identities, digest and the pieces of a snapshot.</summary>
public sealed class SessionTableTests
{
    private static readonly CommandFingerprint Command = new(Length: 11, Crc32C: 12);

    [Fact]
    public void A_session_is_written_and_digested_with_all_that_it_remembers()
    {
        var table = new SessionTable(new SessionOptions());
        table.OnBranch(7);
        ulong id = table.Register(new LogPosition(2, 3));
        Remember(table, index: 8, id, sequence: 6, "ab"u8);
        Remember(table, index: 9, id, sequence: 3, []);
        byte[] piece = Assert.Single(Pieces(table));
        Assert.Equal(Parts.Bytes(7L, id, 9L, 3L, 2, 3L, 11, 12, 0, 6L, 11, 12, 2, "ab"), piece);
        Assert.Equal(Parts.Digest(7L, 1L, id, 9L, 3L, 3L, 12L, 11L, "", 6L, 12L, 11L, "ab"), table.ComputeDigest());
    }

    [Fact]
    public void An_empty_reply_may_end_a_piece()
    {
        var table = new SessionTable(new SessionOptions());
        byte[] piece = Parts.Bytes(7L, 5L, 9L, 3L, 1, 3L, 11, 12, 0);
        table.ReadFrom(piece);
        Assert.Equal(piece, Assert.Single(Pieces(table)));
    }

    [Fact]
    public void Without_sessions_only_a_branch_is_written()
    {
        var table = new SessionTable(new SessionOptions());
        Assert.Empty(Pieces(table));
        table.OnBranch(7);
        Assert.Equal(Parts.Bytes(7L), Assert.Single(Pieces(table)));
    }

    /// <summary>Each session has 28 bytes, and 22 for its reply.</summary>
    [Theory]
    [InlineData(50, new[] { 58, 50, 50 })]
    [InlineData(51, new[] { 108, 50 })]
    [InlineData(100, new[] { 108, 50 })]
    [InlineData(101, new[] { 158 })]
    public void A_piece_ends_with_the_session_that_fills_it_and_only_the_first_has_the_branch(int pieceBytes, int[] lengths)
    {
        var table = new SessionTable(new SessionOptions { PieceBytes = pieceBytes });
        for (long index = 1; index < 6; index += 2) Remember(table, index + 1, table.Register(new LogPosition(1, index)), sequence: 3, "ab"u8);
        List<byte[]> pieces = Pieces(table);
        Assert.Equal(lengths, pieces.Select(piece => piece.Length));

        var copy = new SessionTable(new SessionOptions());
        foreach (byte[] piece in pieces) copy.ReadFrom(piece);
        copy.Validate();
        Assert.Equal(table.ComputeDigest(), copy.ComputeDigest());
    }

    [Fact]
    public void A_session_id_is_derived_from_branch_term_and_index_and_is_the_next_free_one_if_that_is_taken()
    {
        ulong natural = Parts.Digest(7L, 2L, 3L);
        for (int taken = 0; taken < 3; taken++)
        {
            var table = new SessionTable(new SessionOptions());
            table.ReadFrom(Parts.Bytes(7L));
            for (int i = 0; i < taken; i++) table.ReadFrom(Parts.Bytes(natural + (ulong)i, i + 1L, 1L, 0));
            Assert.Equal(natural + (ulong)taken, table.Register(new LogPosition(2, 3)));
        }
    }

    [Theory]
    [InlineData(3UL, false)]
    [InlineData(4UL, true)]
    public void Replies_that_a_capture_holds_are_copied_only_for_an_acknowledgement_that_advances(ulong acknowledgedBelow, bool isCopied)
    {
        var table = new SessionTable(new SessionOptions());
        ulong id = table.Register(new LogPosition(1, 1));
        RememberedReplies before = Remember(table, index: 2, id, sequence: 4, "ab"u8);
        table.Capture();
        Assert.Equal(ApplyStatus.Duplicate, table.Admit(3, new SessionEnvelope(id, 4, acknowledgedBelow, []), Command, out Session? session, out _));
        Assert.Equal((isCopied, 3UL), (!ReferenceEquals(before, session!.Replies), before.AcknowledgedBelow));
    }

    private static List<byte[]> Pieces(SessionTable table) => CopyingWriter.Pieces(table.Capture().WriteNext);

    private static RememberedReplies Remember(SessionTable table, long index, ulong id, ulong sequence, ReadOnlySpan<byte> reply)
    {
        Assert.Equal(ApplyStatus.Applied, table.Admit(index, new SessionEnvelope(id, sequence, 3, []), Command, out Session? session, out _));
        session!.OwnReplies().Remember(sequence, Command, reply);
        return session.Replies;
    }
}
