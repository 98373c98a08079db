using System.Runtime.InteropServices;
using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Core.Tests.Nodes;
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

public sealed class MessageRoundTripTests
{
    // Shared by all frames of a property test, as in a node.
    private readonly MessageDecoder _decoder = new();
    private readonly FrameBuffer _buffer = new();

    public static IEnumerable<object[]> Kinds => (TheoryData<MessageKind>)[.. Enum.GetValues<MessageKind>()];

    [Theory]
    [MemberData(nameof(Kinds))]
    internal void Every_message_survives_a_round_trip(MessageKind kind)
    {
        Prop.ForAll(SampleGenerators.ByKind[kind].ToArbitrary(), sample =>
        {
            byte[] frame = sample.ToFrame();
            Assert.Equal(FrameResult.Complete(frame.Length, kind), FrameParser.Parse(frame, frame.Length));
            var handler = new RecordingHandler();
            Assert.Equal(DecodeError.None, _decoder.Decode(frame, ref handler));
            Assert.Equal([sample.Expected], handler.Calls);
        }).QuickCheckThrowOnFailure();
    }

    [Property]
    public Property Frames_written_into_one_buffer_come_out_one_after_another() =>
        Prop.ForAll(SampleGenerators.AnyKind.ArrayOf().ToArbitrary(), samples =>
        {
            _buffer.Reset();
            foreach (Sample sample in samples) sample.Write(_buffer);
            var handler = new RecordingHandler();
            ReadOnlySpan<byte> rest = _buffer.WrittenSpan;
            while (!rest.IsEmpty)
            {
                FrameResult found = FrameParser.Parse(rest, FrameFormat.PeerFrameBytesMax);
                Assert.Equal(FrameStatus.Frame, found.Status);
                Assert.Equal(DecodeError.None, _decoder.Decode(rest[..found.Length], ref handler));
                rest = rest[found.Length..];
            }

            Assert.Equal(samples.Select(sample => sample.Expected), handler.Calls);
        });

    [Fact]
    public void Every_message_type_of_the_engine_has_a_kind_of_its_own_name()
    {
        string[] messages = [.. typeof(PreVoteRequest).Assembly.GetTypes().Select(type => type.Name)];
        Assert.All(Enum.GetNames<MessageKind>(), name => Assert.Contains(name, messages));
        Assert.Equal(Enum.GetValues<MessageKind>().Order(), SampleGenerators.ByKind.Keys.Order());
    }

    /// <summary>A message kind that the node does not handle would stop it.</summary>
    [Fact]
    public void A_node_handles_every_kind_of_peer_message()
    {
        // The sample messages of a leader have an older term than the node. The kinds that are not listed get no response.
        Assert.Equal(
            [
                "PreVoteRequest: PreVoteResponse", "VoteRequest: VoteResponse", "AppendRequest: StaleTerm", "Heartbeat: StaleTerm", "SnapshotChunk: StaleTerm",
                "ReadIndexRequest: ReadIndexResponse", "ForwardedCommand: ForwardedResult", "OrderRequest: OrderResponse",
                "LoginNotice: LoginNotice", "LoginNotice: LoginNotice",
            ],
            from kind in Enum.GetValues<MessageKind>()
            where kind < MessageKind.ClientCommand
            from response in ResponsesTo(kind)
            select $"{kind}: {response}");

        static IEnumerable<MessageKind> ResponsesTo(MessageKind kind)
        {
            var reached = new HardState(0x0000020304050607, NodeId.None);
            var ports = new LoneNode { OnSnapshotRequest = static _ => { } };
            Node node = ports.Start(voters: 3, start => start with { HardState = reached });
            node.Deliver(new NodeId(2), default, Golden(kind).ToFrame(), TimeSpan.Zero);
            node.Pump(TimeSpan.Zero);
            ports.Persist(node, TimeSpan.Zero);
            node.Pump(TimeSpan.Zero);
            return ports.Sent.Select(frame => FrameFormat.KindOf(frame));
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    internal void A_kind_is_rejected_by_the_decoders_that_it_does_not_belong_to(MessageKind kind)
    {
        byte[] frame = Golden(kind).ToFrame();
        var decoder = new MessageDecoder();
        var handler = new RecordingHandler();
        bool request = AnyDecoder.IsClientRequest(kind);
        bool response = AnyDecoder.IsClientResponse(kind);

        Assert.Equal(kind >= MessageKind.ClientCommand ? DecodeError.UnexpectedKind : DecodeError.None, decoder.DecodePeerMessage(frame, ref handler));
        Assert.Equal(request ? DecodeError.None : DecodeError.UnexpectedKind, MessageDecoder.DecodeClientRequest(frame, ref handler));
        Assert.Equal(response ? DecodeError.None : DecodeError.UnexpectedKind, MessageDecoder.DecodeClientResponse(frame, ref handler));
        Assert.Equal(AnyDecoder.IsStoreRequest(kind) ? DecodeError.None : DecodeError.UnexpectedKind, MessageDecoder.DecodeStoreRequest(frame, handler));
        Assert.Equal(AnyDecoder.IsStoreResponse(kind) ? DecodeError.None : DecodeError.UnexpectedKind, MessageDecoder.DecodeStoreResponse(frame, handler));
        Assert.Single(handler.Calls);
    }

    [Fact]
    public void The_largest_accepted_payload_fits_every_message_that_may_carry_it()
    {
        const int frameBytesMax = 4096;
        byte[] payload = new byte[FrameFormat.PayloadBytesMax(frameBytesMax)];
        var entry = new Entry(new LogPosition(1, 1), EntryKind.Command, payload);
        Sample[] samples =
        [
            Sample.Of(new ClientCommand(1, EntryKind.Command), payload),
            Sample.Of(new ForwardedCommand(1, EntryKind.Command, 5), payload),
            Sample.Of(new AppendRequest(1, LogPosition.Origin, 0, 0, 1), [entry], 1),
            Sample.Of(new ForwardedResult(1, CommandStatus.Applied), payload),
            Sample.Of(new ClientResult(1, CommandStatus.Applied, NodeId.None), payload),
            Sample.Of(new ClientGet(1, ReadConsistency.Lease), payload),
            Sample.Of(new ClientGetResult(1, ReadStatus.Ready, true, 1), payload),
            Sample.Of(new ClientEntry(1, 1, 1, 1, 1), payload),
            Sample.Of(new ClientScan(1, ReadConsistency.Lease, 1), payload[..2000], payload[2000..]),
            Sample.Of(1, ReadStatus.Ready, false, 1, [(payload[..100], payload[100..], 1)]),
        ];
        Assert.All(samples, sample => Assert.True(sample.ToFrame(frameBytesMax).Length <= frameBytesMax));
    }

    [Property]
    public Property The_length_of_an_append_request_matches_the_sizes_of_its_entries() =>
        Prop.ForAll(SampleGenerators.ByKind[MessageKind.AppendRequest].ToArbitrary(), sample =>
        {
            var sizes = new SizingHandler();
            byte[] frame = sample.ToFrame();
            Assert.Equal(DecodeError.None, new MessageDecoder().DecodePeerMessage(frame, ref sizes));
            Assert.Equal(Sample.Of(default(AppendRequest)).ToFrame().Length + sizes.EntryBytes, frame.Length);
        });

    [Fact]
    public void Decoded_payloads_are_copied_and_large_or_membership_payloads_get_arrays_of_their_own()
    {
        Entry[] entries =
        [
            new(new LogPosition(1, 1), EntryKind.Command, new byte[PayloadSlabs.OwnArrayBytesMin]),
            new(new LogPosition(1, 2), EntryKind.Command, new byte[] { 1, 2 }),
            new(new LogPosition(2, 3), EntryKind.Membership, new byte[] { 3 }),
        ];
        byte[] frame = Sample.Of(new AppendRequest(2, LogPosition.Origin, 0, 0, 3), entries, 1).ToFrame();
        var kept = new RecordingHandler();
        Assert.Equal(DecodeError.None, new MessageDecoder().DecodePeerMessage(frame, ref kept));
        frame.AsSpan().Clear();

        Assert.Equal(RecordingHandler.Describe(entries), RecordingHandler.Describe(kept.Entries.ToArray()));
        Assert.True(MemoryMarshal.TryGetArray(kept.Entries[0].Payload, out ArraySegment<byte> first));
        Assert.True(MemoryMarshal.TryGetArray(kept.Entries[2].Payload, out ArraySegment<byte> last));
        Assert.Equal((first.Count, last.Count), (first.Array!.Length, last.Array!.Length));
    }

    [Fact]
    public void A_scan_result_stops_taking_records_when_its_frame_is_full()
    {
        var buffer = new FrameBuffer(frameBytesMax: 200);
        ScanResultWriter writer = MessageEncoder.BeginScanResult(buffer, id: 7);
        Assert.True(writer.TryAdd(new byte[10], new byte[50], 1));
        Assert.True(writer.TryAdd(new byte[10], new byte[50], 2));
        Assert.False(writer.TryAdd(new byte[10], new byte[50], 3));
        writer.End(ReadStatus.Ready, more: true, revision: 9);

        var handler = new RecordingHandler();
        Assert.Equal(DecodeError.None, MessageDecoder.DecodeClientResponse(buffer.WrittenSpan, ref handler));
        Assert.Equal(new ClientScanResult(7, ReadStatus.Ready, true, 9, 2), handler.Calls.Single().Header);
    }

    [Fact]
    public void The_encoder_does_not_write_a_message_that_the_receiver_would_reject()
    {
        var buffer = new FrameBuffer(frameBytesMax: 200);
        Assert.Throws<InvariantViolationException>(() =>
            MessageEncoder.Write(buffer, new ClientCommand(1, EntryKind.Command), new(new byte[200])));
        buffer.Reset();
        Assert.Throws<InvariantViolationException>(() =>
            MessageEncoder.Write(buffer, new AppendRequest(1, LogPosition.Origin, 0, 0, 1)));
        buffer.Reset();
        var gap = new Entry(new LogPosition(1, 3), EntryKind.Noop, default);
        Assert.Throws<InvariantViolationException>(() =>
            MessageEncoder.Write(buffer, new AppendRequest(1, new LogPosition(1, 1), 0, 0, 1), new([gap])));
        buffer.Reset();
        Assert.Throws<InvariantViolationException>(() =>
        {
            MessageEncoder.BeginScanResult(buffer, 1);
            MessageEncoder.Write(buffer, new TimeoutNow(1));
        });
    }

    private static Sample Golden(MessageKind kind) => GoldenFramesTests.Samples.First(sample => sample.Kind == kind);
}
