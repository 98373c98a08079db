using System.Buffers.Binary;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;

namespace DEngine.Core.Tests.Wire;

/// <summary>Tests bodies that have a valid checksum but are not valid messages, as a buggy sender would produce.</summary>
public sealed class MalformedBodyTests
{
    private readonly MessageDecoder _decoder = new();

    /// <summary>Field offsets in the body of an append request.</summary>
    private const int TermAt = 0, PreviousTermAt = 8, PreviousIndexAt = 16, CountAt = 40, EntriesAt = 44;

    /// <summary>Field offsets in an entry's header.</summary>
    private const int EntryTermAt = 0, EntryIndexAt = 8, EntryLengthAt = 16, EntryKindAt = 20;

    private static byte[] AppendBody => Sample.Of(
        new AppendRequest(7, new LogPosition(5, 41), 40, 9, 2),
        [
            new(new LogPosition(5, 42), EntryKind.Command, new byte[] { 1, 2, 3 }),
            new(new LogPosition(6, 43), EntryKind.Noop, default),
        ],
        firstPiece: 1).ToFrame()[FrameFormat.BodyOffset..];

    [Fact]
    public void Random_bodies_of_every_kind_never_throw_and_call_the_handler_only_on_success()
    {
        var random = new DeterministicRandom(2);
        for (int round = 0; round < 100_000; round++)
        {
            byte[] body = new byte[random.Next(120)];
            for (int i = 0; i < body.Length; i++) body[i] = random.Chance(0.7) ? (byte)random.Next(3) : (byte)random.NextUInt64();
            AssertHandlerIsCalledOnlyOnSuccess(RawFrame.Of((byte)random.Next(256), body));
        }
    }

    [Fact]
    public void Random_bytes_that_bypass_the_frame_parser_never_throw()
    {
        var random = new DeterministicRandom(3);
        for (int round = 0; round < 20_000; round++)
        {
            byte[] bytes = new byte[random.Next(100)];
            for (int i = 0; i < bytes.Length; i++) bytes[i] = (byte)random.NextUInt64();
            AssertHandlerIsCalledOnlyOnSuccess(bytes);
        }
    }

    [Property]
    public Property A_corrupt_body_with_a_valid_checksum_never_throws()
    {
        Gen<(Sample Sample, (int At, byte To)[] Damage)> inputs =
            from sample in SampleGenerators.AnyKind
            from corruption in (from at in Gen.Choose(0, 10_000) from to in Gen.Choose(0, 255) select (at, (byte)to)).NonEmptyListOf()
            select (sample, corruption.ToArray());
        return Prop.ForAll(inputs.ToArbitrary(), input =>
        {
            byte[] frame = input.Sample.ToFrame();
            byte[] body = frame[FrameFormat.BodyOffset..];
            foreach ((int at, byte to) in input.Damage)
            {
                if (body.Length > 0) body[at % body.Length] = to;
            }

            AssertHandlerIsCalledOnlyOnSuccess(RawFrame.Of(frame[FrameFormat.KindOffset], body));
        });
    }

    [Fact]
    public void A_truncated_body_is_rejected()
    {
        foreach (Sample sample in GoldenFramesTests.Samples.Where(sample => sample.Expected.Payload.Length == 0 || HasCounts(sample.Kind)))
        {
            byte[] body = sample.ToFrame()[FrameFormat.BodyOffset..];
            int required = sample.Kind switch
            {
                MessageKind.ClientScan => 8 + 1 + 4 + 1 + 4 + 3,
                MessageKind.MemoryNotice => (3 * 8) + 3,
                MessageKind.ReadIndexRequest => 8 + 1,
                _ => body.Length,
            };
            for (int length = 0; length < required; length++)
            {
                Assert.Equal(DecodeError.Truncated, Decode(RawFrame.Of((byte)sample.Kind, body.AsSpan(0, length))));
            }
        }
    }

    [Fact]
    public void A_body_with_trailing_bytes_is_rejected()
    {
        MessageKind[] open =
        [
            MessageKind.ForwardedCommand, MessageKind.ForwardedResult, MessageKind.ClientCommand, MessageKind.ClientGet,
            MessageKind.ClientResult, MessageKind.ClientGetResult, MessageKind.SnapshotChunk, MessageKind.StateChunk,
            MessageKind.ClientQuery, MessageKind.ClientWatch, MessageKind.ClientEntry,
            MessageKind.ClientAnswer, MessageKind.ClientWatchBatch, MessageKind.ClientWatchEnd,
            MessageKind.ClientLogin, MessageKind.ValueRequest, MessageKind.ValueAnswer,
        ];
        foreach (Sample sample in GoldenFramesTests.Samples.Where(sample => !open.Contains(sample.Kind)))
        {
            bool hasAfter = sample.Kind == MessageKind.ClientScan && !sample.Expected.Payload.EndsWith("none", StringComparison.Ordinal);
            byte[] body = [.. sample.ToFrame()[FrameFormat.BodyOffset..], 0];
            DecodeError rejection = sample.Kind == MessageKind.LoginNotice ? DecodeError.InvalidField : DecodeError.TrailingBytes;
            Assert.Equal(hasAfter ? DecodeError.None : rejection, Decode(RawFrame.Of((byte)sample.Kind, body)));
        }
    }

    [Fact]
    public void A_frame_with_the_wrong_length_is_rejected()
    {
        byte[] frame = Sample.Of(new TimeoutNow(7)).ToFrame();
        Assert.Equal(DecodeError.LengthMismatch, Decode([.. frame, 0]));
        Assert.Equal(DecodeError.LengthMismatch, Decode(frame[..^1]));
        Assert.Equal(DecodeError.Truncated, Decode(frame[..12]));
        Assert.Equal(DecodeError.Truncated, Decode([]));
    }

    [Fact]
    public void An_unknown_kind_is_rejected_by_all_three_decoders()
    {
        byte[] frame = RawFrame.Of(200, [1]);
        var handler = new RecordingHandler();
        Assert.Equal(DecodeError.UnknownKind, _decoder.DecodePeerMessage(frame, ref handler));
        Assert.Equal(DecodeError.UnknownKind, MessageDecoder.DecodeClientRequest(frame, ref handler));
        Assert.Equal(DecodeError.UnknownKind, MessageDecoder.DecodeClientResponse(frame, ref handler));
    }

    [Theory]
    [InlineData(EntryIndexAt, 43, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryIndexAt, 41, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryIndexAt, 0, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryIndexAt + Entry.HeaderSize, 44, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryTermAt, 4, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryTermAt, 7, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryTermAt + Entry.HeaderSize, 8, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryTermAt + Entry.HeaderSize, 4, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryTermAt, -1, DecodeError.EntriesOutOfOrder)]
    [InlineData(EntryTermAt + Entry.HeaderSize, 7, DecodeError.None)]
    internal void Entries_with_gaps_or_impossible_terms_are_rejected(int at, long value, DecodeError expected)
    {
        byte[] body = AppendBody;
        BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(EntriesAt + at), value);
        Assert.Equal(expected, Decode(RawFrame.Of((byte)MessageKind.AppendRequest, body)));
    }

    [Theory]
    [InlineData(EntryKindAt, 0u, DecodeError.InvalidField)]
    [InlineData(EntryKindAt, 200u, DecodeError.InvalidField)]
    [InlineData(EntryKindAt, 0x102u, DecodeError.InvalidField)]
    [InlineData(EntryKindAt, 1u, DecodeError.InvalidField)]
    [InlineData(EntryLengthAt, 4u, DecodeError.Truncated)]
    [InlineData(EntryLengthAt, uint.MaxValue, DecodeError.Truncated)]
    [InlineData(EntryLengthAt, 2u, DecodeError.TrailingBytes)]
    [InlineData(EntryLengthAt + Entry.HeaderSize, 1u, DecodeError.InvalidField)]
    [InlineData(EntryKindAt, 3u, DecodeError.None)]
    internal void Entries_of_an_impossible_kind_or_length_are_rejected(int at, uint value, DecodeError expected)
    {
        byte[] body = AppendBody;
        BinaryPrimitives.WriteUInt32LittleEndian(body.AsSpan(EntriesAt + at), value);
        Assert.Equal(expected, Decode(RawFrame.Of((byte)MessageKind.AppendRequest, body)));
    }

    [Theory]
    [InlineData(TermAt, 0, DecodeError.InvalidField)]
    [InlineData(TermAt, 4, DecodeError.InvalidField)]
    [InlineData(PreviousTermAt, 0, DecodeError.InvalidField)]
    [InlineData(PreviousTermAt, -5, DecodeError.InvalidField)]
    [InlineData(PreviousIndexAt, 0, DecodeError.InvalidField)]
    [InlineData(PreviousIndexAt, long.MaxValue, DecodeError.InvalidField)]
    [InlineData(PreviousIndexAt, long.MaxValue - 1, DecodeError.InvalidField)]
    [InlineData(24, -1, DecodeError.InvalidField)]
    [InlineData(32, -1, DecodeError.InvalidField)]
    internal void An_append_request_with_an_impossible_header_is_rejected(int at, long value, DecodeError expected)
    {
        byte[] body = AppendBody;
        BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(at), value);
        Assert.Equal(expected, Decode(RawFrame.Of((byte)MessageKind.AppendRequest, body)));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(100_000_000)]
    [InlineData(int.MaxValue)]
    public void A_count_above_what_the_frame_holds_is_rejected_before_anything_is_allocated(int count)
    {
        byte[] append = AppendBody;
        BinaryPrimitives.WriteInt32LittleEndian(append.AsSpan(CountAt), count);
        Assert.Equal(0, BytesAllocatedToReject(RawFrame.Of((byte)MessageKind.AppendRequest, append)));

        byte[] scan = Sample.Of(1, ReadStatus.Ready, false, 1, []).ToFrame()[FrameFormat.BodyOffset..];
        BinaryPrimitives.WriteInt32LittleEndian(scan.AsSpan(18), count);
        Assert.Equal(0, BytesAllocatedToReject(RawFrame.Of((byte)MessageKind.ClientScanResult, scan)));
    }

    [Fact]
    public void Fields_out_of_range_are_rejected()
    {
        AssertInvalid(MessageKind.AppendRequest, CountAt, AppendBody, 0, 0, 0, 0x80);
        AssertInvalid(MessageKind.VoteResponse, 8, new byte[25], 2);
        AssertInvalid(MessageKind.TimeoutNow, 0, new byte[8], 0);
        AssertInvalid(MessageKind.ReadIndexRequest, 8, new byte[9], (byte)ReadConsistency.Eventual);
        AssertInvalid(MessageKind.ReadIndexResponse, 8, new byte[16], 0xFE, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF);
        AssertInvalid(MessageKind.ForwardedCommand, 8, new byte[17], (byte)EntryKind.Noop);
        AssertInvalid(MessageKind.ForwardedResult, 8, new byte[9], 100);
        AssertInvalid(MessageKind.ClientCommand, 8, new byte[9], (byte)EntryKind.Noop);
        AssertInvalid(MessageKind.ClientGet, 8, new byte[9], 3);
        AssertInvalid(MessageKind.ClientScan, 9, new byte[18], 0);
        AssertInvalid(MessageKind.ClientResult, 8, new byte[13], 100);
        AssertInvalid(MessageKind.ClientGetResult, 10, new byte[18], 1);
        AssertInvalid(MessageKind.PreVoteRequest, 0, new byte[40], 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1);
        AssertInvalid(MessageKind.VoteRequest, 0, new byte[41], 1, 0, 0, 0, 0, 0, 0, 0, 1);
    }

    /// <summary>A node that accepted such a value could not continue from it, because there would be no valid next term.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    [InlineData(16)]
    public void Terms_indices_and_rounds_that_no_cluster_reaches_are_rejected(int at)
    {
        byte[] frame = Sample.Of(new Heartbeat(BodyReader.NumberMax, BodyReader.NumberMax, BodyReader.NumberMax)).ToFrame();
        Assert.Equal(DecodeError.None, Decode(frame));
        BinaryPrimitives.WriteInt64LittleEndian(frame.AsSpan(FrameFormat.BodyOffset + at), BodyReader.NumberMax + 1);
        Assert.Equal(DecodeError.InvalidField, Decode(frame));
    }

    [Fact]
    public void A_term_above_what_the_receiver_allows_is_rejected_and_other_numbers_are_not()
    {
        _decoder.TermMax = 9;
        Assert.Equal(DecodeError.None, Decode(Sample.Of(new StaleTerm(9)).ToFrame()));
        Assert.Equal(DecodeError.InvalidField, Decode(Sample.Of(new StaleTerm(10)).ToFrame()));
        Assert.Equal(DecodeError.None, Decode(Sample.Of(new ReadIndexResponse(10, 10)).ToFrame()));
    }

    [Fact]
    public void The_decoder_keeps_no_reference_to_the_entries_it_has_delivered()
    {
        var handler = new RecordingHandler();
        var buffer = new FrameBuffer();
        var entries = new Entry[20_000];
        for (int i = 0; i < entries.Length; i++) entries[i] = new Entry(new LogPosition(1, i + 1), EntryKind.Command, new byte[1]);
        MessageEncoder.Write(buffer, new AppendRequest(1, LogPosition.Origin, 0, 0, entries.Length), new(entries));
        Assert.Equal(DecodeError.None, _decoder.DecodePeerMessage(buffer.WrittenSpan, ref handler));
        WeakReference payload = DecodeAndForget();
        GC.Collect();
        Assert.False(payload.IsAlive);
        Assert.Equal(entries.Length, handler.Entries.Count);
    }

    private WeakReference DecodeAndForget()
    {
        var handler = new RecordingHandler();
        var buffer = new FrameBuffer();

        // A shorter payload would be stored in the slab that the decoder is still filling.
        Entry[] entries = [new(new LogPosition(1, 1), EntryKind.Command, new byte[PayloadSlabs.OwnArrayBytesMin])];
        MessageEncoder.Write(buffer, new AppendRequest(1, LogPosition.Origin, 0, 0, 1), new(entries));
        Assert.Equal(DecodeError.None, _decoder.DecodePeerMessage(buffer.WrittenSpan, ref handler));
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(handler.Entries[0].Payload, out ArraySegment<byte> payload));
        return new WeakReference(payload.Array);
    }

    private static bool HasCounts(MessageKind kind) =>
        kind is MessageKind.AppendRequest or MessageKind.ClientScan or MessageKind.ClientScanResult;

    private void AssertInvalid(MessageKind kind, int at, byte[] body, params byte[] value)
    {
        value.CopyTo(body, at);
        Assert.Equal(DecodeError.InvalidField, Decode(RawFrame.Of((byte)kind, body)));
    }

    private void AssertHandlerIsCalledOnlyOnSuccess(byte[] frame)
    {
        var handler = new RecordingHandler();
        DecodeError error = Decode(frame, ref handler);
        Assert.Equal(error == DecodeError.None ? 1 : 0, handler.Calls.Count);
    }

    private DecodeError Decode(byte[] frame)
    {
        var handler = new RecordingHandler();
        return Decode(frame, ref handler);
    }

    private DecodeError Decode(byte[] frame, ref RecordingHandler handler) => _decoder.Decode(frame, ref handler);

    private long BytesAllocatedToReject(byte[] frame)
    {
        var handler = new RecordingHandler();
        _decoder.Decode(frame, ref handler);
        long before = GC.GetAllocatedBytesForCurrentThread();
        DecodeError error = _decoder.Decode(frame, ref handler);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(DecodeError.Truncated, error);
        return allocated;
    }
}
