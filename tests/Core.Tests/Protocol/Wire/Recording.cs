using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.Wire;

/// <summary>A decoded message and its attachment, as comparable values.</summary>
internal sealed record Decoded(object Header, string Payload);

/// <summary>Records every call from the decoder. Two calls for one frame would show as two records.</summary>
internal readonly struct RecordingHandler() : IPeerMessageHandler, IClientRequestHandler, IClientResponseHandler, IStoreRequestHandler, IStoreResponseHandler
{
    public List<Decoded> Calls { get; } = [];

    /// <summary>The entries of all messages, kept beyond the call as a log would.</summary>
    public List<Entry> Entries { get; } = [];

    public static string Describe(ReadOnlySpan<Entry> entries)
    {
        var text = new System.Text.StringBuilder();
        foreach (Entry entry in entries) text.Append($"{entry.Position}/{entry.Kind}/{Convert.ToHexString(entry.Payload.Span)};");
        return text.ToString();
    }

    public static string DescribeScan(ReadOnlySpan<byte> prefix, bool hasAfter, ReadOnlySpan<byte> after) =>
        $"{Convert.ToHexString(prefix)} after {(hasAfter ? Convert.ToHexString(after) : "none")}";

    public static string DescribeRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long revision) =>
        $"{Convert.ToHexString(key)}={Convert.ToHexString(value)}@{revision};";

    public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        Entries.AddRange(attachment.Entries);
        Add(message, Describe(attachment.Entries) + Convert.ToHexString(attachment.Bytes));
    }

    public void OnClientCommand(in ClientCommand message, ReadOnlySpan<byte> payload) => Add(message, Convert.ToHexString(payload));

    public void OnClientGet(in ClientGet message, ReadOnlySpan<byte> key) => Add(message, Convert.ToHexString(key));

    public void OnClientScan(in ClientScan message, ReadOnlySpan<byte> prefix, bool hasAfter, ReadOnlySpan<byte> after) =>
        Add(message, DescribeScan(prefix, hasAfter, after));

    public void OnClientResult(in ClientResult message, ReadOnlySpan<byte> reply) => Add(message, Convert.ToHexString(reply));

    public void OnClientGetResult(in ClientGetResult message, ReadOnlySpan<byte> value) => Add(message, Convert.ToHexString(value));

    public void OnClientWatchMembers() => Add(default(ClientWatchMembers), "");

    public void OnClientMembers(in ClientMembers message) => Add(message, "");

    public void OnClientScanResult(in ClientScanResult message, ScanRecords records)
    {
        string text = "";
        foreach (ScanRecord record in records) text += DescribeRecord(record.Key, record.Value, record.Revision);
        Add(message, text);
    }

    public bool OnQuery(in ClientQuery message, ReadOnlySpan<byte> query) => Take(message, query);

    public bool OnWatch(in ClientWatch message, ReadOnlySpan<byte> request) => Take(message, request);

    public void OnWatchCredit(in ClientWatchCredit message) => Add(message);

    public void OnWatchCancel(in ClientWatchCancel message) => Add(message);

    public void OnTrace(in ClientTrace message) => Add(message);

    public bool OnLogin(in ClientLogin message, ReadOnlySpan<byte> credentials) => Take(message, credentials);

    public void OnEntry(in ClientEntry message, ReadOnlySpan<byte> value) => Take(message, value);

    public bool OnQueryResponse(in ClientAnswer message, ReadOnlySpan<byte> response) => Take(message, response);

    public void OnWatchHistory(in ClientWatchHistory message) => Add(message);

    public bool OnWatchBatch(in ClientWatchBatch message, ReadOnlySpan<byte> batch) => Take(message, batch);

    public void OnWatchEnd(in ClientWatchEnd message, ReadOnlySpan<byte> text) => Take(message, text);

    private bool Take(object header, ReadOnlySpan<byte> attached)
    {
        Add(header, Convert.ToHexString(attached));
        return true;
    }

    private void Add(object header, string payload = "") => Calls.Add(new Decoded(header, payload));
}

/// <summary>Decodes with whichever method the kind belongs to.</summary>
internal static class AnyDecoder
{
    public static bool IsClientRequest(MessageKind kind) =>
        kind is MessageKind.ClientCommand or MessageKind.ClientGet or MessageKind.ClientScan or MessageKind.ClientWatchMembers;

    public static bool IsClientResponse(MessageKind kind) =>
        kind is MessageKind.ClientResult or MessageKind.ClientGetResult or MessageKind.ClientScanResult or MessageKind.ClientMembers;

    public static bool IsStoreRequest(MessageKind kind) => kind is >= MessageKind.ClientQuery and <= MessageKind.ClientTrace;

    public static bool IsStoreResponse(MessageKind kind) => kind is >= MessageKind.ClientEntry and <= MessageKind.ClientWatchEnd;

    public static DecodeError Decode(this MessageDecoder decoder, ReadOnlySpan<byte> frame, ref RecordingHandler handler)
    {
        MessageKind kind = frame.Length > FrameFormat.KindOffset ? (MessageKind)frame[FrameFormat.KindOffset] : default;
        if (IsStoreRequest(kind)) return MessageDecoder.DecodeStoreRequest(frame, handler);
        if (IsStoreResponse(kind)) return MessageDecoder.DecodeStoreResponse(frame, handler);
        if (IsClientRequest(kind)) return MessageDecoder.DecodeClientRequest(frame, ref handler);
        return IsClientResponse(kind)
            ? MessageDecoder.DecodeClientResponse(frame, ref handler)
            : decoder.DecodePeerMessage(frame, ref handler);
    }
}
