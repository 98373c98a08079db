using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Wire;

/// <content>
/// Decodes messages from and to native clients. Each direction has its own method, because neither side may accept a message that only it is supposed to send.
/// </content>
internal sealed partial class MessageDecoder
{
    /// <summary>Decodes, on a node, what a native client sent.</summary>
    /// <inheritdoc cref="DecodePeerMessage"/>
    public static DecodeError DecodeClientRequest<THandler>(ReadOnlySpan<byte> frame, ref THandler handler)
        where THandler : struct, IClientRequestHandler, allows ref struct
    {
        DecodeError error = Open(frame, out MessageKind kind, out BodyReader body);
        if (error != DecodeError.None) return error;
        switch (kind)
        {
            case MessageKind.ClientCommand:
                if (TryRead(ref body, out ClientCommand command)) handler.OnClientCommand(command, body.Attached);
                return body.Error;
            case MessageKind.ClientGet:
                if (TryRead(ref body, out ClientGet get)) handler.OnClientGet(get, body.Attached);
                return body.Error;
            case MessageKind.ClientWatchMembers:
                if (TryRead(ref body, out ClientWatchMembers _)) handler.OnClientWatchMembers();
                return body.Error;
            case MessageKind.ClientScan:
                return OnClientScan(ref body, ref handler);
            default:
                return Reject(kind);
        }
    }

    /// <summary>Decodes a node's response in a native client.</summary>
    /// <inheritdoc cref="DecodePeerMessage"/>
    public static DecodeError DecodeClientResponse<THandler>(ReadOnlySpan<byte> frame, ref THandler handler)
        where THandler : struct, IClientResponseHandler, allows ref struct
    {
        DecodeError error = Open(frame, out MessageKind kind, out BodyReader body);
        if (error != DecodeError.None) return error;
        switch (kind)
        {
            case MessageKind.ClientResult:
                if (TryRead(ref body, out ClientResult result)) handler.OnClientResult(result, body.Attached);
                return body.Error;
            case MessageKind.ClientGetResult:
                if (TryRead(ref body, out ClientGetResult got)) handler.OnClientGetResult(got, body.Attached);
                return body.Error;
            case MessageKind.ClientMembers:
                if (TryRead(ref body, out ClientMembers members)) handler.OnClientMembers(members);
                return body.Error;
            case MessageKind.ClientScanResult:
                return OnClientScanResult(ref body, ref handler);
            default:
                return Reject(kind);
        }
    }

    private static DecodeError OnClientScan<THandler>(ref BodyReader body, ref THandler handler)
        where THandler : struct, IClientRequestHandler, allows ref struct
    {
        var message = new ClientScan(body.UInt64(), body.Enum<ReadConsistency>(), body.Int32(min: 1));
        bool hasAfter = body.Boolean();
        uint prefixBytes = body.UInt32();
        ReadOnlySpan<byte> prefix = body.Bytes(prefixBytes);
        ReadOnlySpan<byte> after = body.Rest();
        if (!hasAfter && !after.IsEmpty) body.Fail(DecodeError.TrailingBytes);
        if (body.End()) handler.OnClientScan(message, prefix, hasAfter, after);
        return body.Error;
    }

    private static DecodeError OnClientScanResult<THandler>(ref BodyReader body, ref THandler handler)
        where THandler : struct, IClientResponseHandler, allows ref struct
    {
        var message = new ClientScanResult(
            body.UInt64(), body.Enum<ReadStatus>(), body.Boolean(), body.Int64(min: 0), body.Int32(min: 0));
        ReadOnlySpan<byte> records = body.Rest();
        if (body.Failed) return body.Error;
        if (message.Count > records.Length / ScanRecords.RecordHeaderBytes) return DecodeError.Truncated;

        var reader = new BodyReader(records);
        for (int i = 0; i < message.Count; i++) ScanRecords.Read(ref reader);
        if (reader.End()) handler.OnClientScanResult(message, new ScanRecords(records));
        return reader.Error;
    }
}
