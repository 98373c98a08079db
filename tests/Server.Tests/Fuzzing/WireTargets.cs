using System.Buffers.Binary;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Tracing;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>Fuzz targets for the native protocol. Messages and hellos get a valid length and checksum, which a fuzzer would never guess.</summary>
internal static class WireTargets
{
    public static IEnumerable<byte[]> FrameSamples() => Golden(hellos: false);

    public static bool ParseFrame(byte[] input) => FrameParser.Parse(input, FrameFormat.PeerFrameBytesMax).Status == FrameStatus.Frame;

    public static IEnumerable<byte[]> MessageSamples() => FrameSamples().Select(frame => frame[FrameFormat.HeaderBytes..]);

    public static bool ParseMessage(byte[] input)
    {
        byte[] frame = [.. new byte[FrameFormat.HeaderBytes], .. input];
        BinaryPrimitives.WriteInt32LittleEndian(frame, input.Length);
        Handler handler = default;
        return new MessageDecoder().DecodePeerMessage(frame, ref handler) == DecodeError.None
            || MessageDecoder.DecodeClientRequest(frame, ref handler) == DecodeError.None
            || MessageDecoder.DecodeClientResponse(frame, ref handler) == DecodeError.None
            || MessageDecoder.DecodeStoreRequest(frame, handler) == DecodeError.None
            || MessageDecoder.DecodeStoreResponse(frame, handler) == DecodeError.None;
    }

    public static IEnumerable<byte[]> HelloSamples() => Golden(hellos: true);

    public static bool ParseHello(byte[] input)
    {
        const int LengthAt = 4, FieldsAt = 6;
        bool isHello = IsHello(input);
        if (input.Length < FieldsAt + sizeof(uint)) return isHello;
        byte[] bytes = [.. input];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(LengthAt), (ushort)(bytes.Length - FieldsAt));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(^sizeof(uint)), Crc32C.Compute(bytes.AsSpan(..^sizeof(uint))));
        return IsHello(bytes);

        static bool IsHello(byte[] bytes) =>
            Handshake.Parse(bytes, out ClientHello? _, out _) == HelloStatus.Ok || Handshake.Parse(bytes, out ServerHello? _, out _) == HelloStatus.Ok;
    }

    public static IEnumerable<byte[]> LoginSamples() => [ClientLogin.Encode("worker", "pässword"), ClientLogin.Encode("", "")];

    public static bool ParseLogin(byte[] input) => ClientLogin.TryRead(input, out _, out _);

    public static IEnumerable<byte[]> ServiceReadSamples()
    {
        var position = new EventPosition(12, ulong.MaxValue);
        byte[] json = """{"Seat":7}"""u8.ToArray();
        ServiceRead[] reads =
        [
            new ServiceRead.Query("seats", "ClaimOf", json),
            new ServiceRead.Events("seats", position, TimeSpan.FromSeconds(1)), new ServiceRead.Newest("seats"),
            new ServiceRead.Rejection("seats", "Hold", HasKey: true, json, OperationOutcome.Malformed),
        ];
        ServiceResponse[] responses =
        [
            new ServiceResponse.Result(json), new ServiceResponse.Failure(ErrorCodes.Halted, "It has halted.", IsNodeLocal: true),
            new ServiceResponse.Events(new EventPage(EventPageStatus.Ok, [new StoredEvent(position, 40, 1_700_000_000_000, "Sold", json)], position, position)),
        ];
        return [.. reads.Select(read => read.Encode().ToArray()), .. responses.Select(response => response.Encode().ToArray())];
    }

    public static bool ParseServiceRead(byte[] input) => ServiceRead.TryRead(input) is not null | ServiceResponse.TryRead(input) is not null;

    public static IEnumerable<byte[]> RejectionSamples() =>
        [Rejection.ServicesNeedUpgrade.Encode(), (Rejection.UnknownService("seats") with { Node = new(2), Limit = 9 }).Encode()];

    public static bool ParseRejection(byte[] input) =>
        RejectionCodec.Read(OperationOutcome.Malformed, input) is { Cause: not RejectionCause.Unstated } rejection && rejection.ToException().Code != "";

    private static IEnumerable<byte[]> Golden(bool hellos)
    {
        using var file = new StreamReader(typeof(WireTargets).Assembly.GetManifestResourceStream("golden-frames.txt")!);
        return file.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(line => Convert.FromHexString(string.Concat(line.Split(' ').Skip(1))))
            .Where(bytes => bytes[0] == Handshake.FirstByte == hellos);
    }

    /// <summary>Parses what is attached to a message, as its receiver does.</summary>
    private readonly struct Handler : IPeerMessageHandler, IClientRequestHandler, IClientResponseHandler, IStoreRequestHandler, IStoreResponseHandler
    {
        public bool OnQuery(in ClientQuery message, ReadOnlySpan<byte> query) => StoreCodec.TryReadQuery(query.ToArray()) is not null;

        public bool OnWatch(in ClientWatch message, ReadOnlySpan<byte> request) => StoreCodec.TryReadWatch(request.ToArray()) is not null;

        public void OnTrace(in ClientTrace message) => _ = message.ToContext();

        public bool OnLogin(in ClientLogin message, ReadOnlySpan<byte> credentials) => ClientLogin.TryRead(credentials, out _, out _);

        public bool OnQueryResponse(in ClientAnswer message, ReadOnlySpan<byte> response) => StoreCodec.TryReadResponse(response.ToArray()) is not null;

        public bool OnWatchBatch(in ClientWatchBatch message, ReadOnlySpan<byte> batch) => StoreCodec.TryReadBatch(batch.ToArray()) is not null;

        public void OnClientScanResult(in ClientScanResult message, ScanRecords records)
        {
            int count = 0;
            foreach (ScanRecord _ in records) count++;
            Assert.Equal(message.Count, count);
        }

        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage>
        { }

        public void OnClientCommand(in ClientCommand message, ReadOnlySpan<byte> payload) { }

        public void OnClientGet(in ClientGet message, ReadOnlySpan<byte> key) { }

        public void OnClientScan(in ClientScan message, ReadOnlySpan<byte> prefix, bool hasAfter, ReadOnlySpan<byte> after) { }

        public void OnClientResult(in ClientResult message, ReadOnlySpan<byte> reply) { }

        public void OnClientGetResult(in ClientGetResult message, ReadOnlySpan<byte> value) { }

        public void OnClientWatchMembers() { }

        public void OnClientMembers(in ClientMembers message) { }

        public void OnWatchCredit(in ClientWatchCredit message) { }

        public void OnWatchCancel(in ClientWatchCancel message) { }

        public void OnEntry(in ClientEntry message, ReadOnlySpan<byte> value) { }

        public void OnWatchHistory(in ClientWatchHistory message) { }

        public void OnWatchEnd(in ClientWatchEnd message, ReadOnlySpan<byte> text) { }
    }
}
