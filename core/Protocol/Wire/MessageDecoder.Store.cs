using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Wire;

/// <content>
/// Decodes the client messages that wire version 3 adds. The methods for the older messages reject them with <see cref="DecodeError.UnexpectedKind"/>.
/// </content>
internal sealed partial class MessageDecoder
{
    internal static DecodeError DecodeStoreRequest(ReadOnlySpan<byte> frame, IStoreRequestHandler handler)
    {
        DecodeError error = Open(frame, out MessageKind kind, out BodyReader body);
        if (error != DecodeError.None) return error;
        switch (kind)
        {
            case MessageKind.ClientQuery:
                if (TryRead(ref body, out ClientQuery query)) body.Require(handler.OnQuery(query, body.Attached));
                return body.Error;
            case MessageKind.ClientWatch:
                if (TryRead(ref body, out ClientWatch watch)) body.Require(handler.OnWatch(watch, body.Attached));
                return body.Error;
            case MessageKind.ClientWatchCredit:
                if (TryRead(ref body, out ClientWatchCredit credit)) handler.OnWatchCredit(credit);
                return body.Error;
            case MessageKind.ClientWatchCancel:
                if (TryRead(ref body, out ClientWatchCancel cancel)) handler.OnWatchCancel(cancel);
                return body.Error;
            case MessageKind.ClientTrace:
                if (TryRead(ref body, out ClientTrace trace)) handler.OnTrace(trace);
                return body.Error;
            case MessageKind.ClientLogin:
                if (TryRead(ref body, out ClientLogin login)) body.Require(handler.OnLogin(login, body.Attached));
                return body.Error;
            default:
                return Reject(kind);
        }
    }

    internal static DecodeError DecodeStoreResponse(ReadOnlySpan<byte> frame, IStoreResponseHandler handler)
    {
        DecodeError error = Open(frame, out MessageKind kind, out BodyReader body);
        if (error != DecodeError.None) return error;
        switch (kind)
        {
            case MessageKind.ClientEntry:
                if (TryRead(ref body, out ClientEntry entry)) handler.OnEntry(entry, body.Attached);
                return body.Error;
            case MessageKind.ClientAnswer:
                if (TryRead(ref body, out ClientAnswer response)) body.Require(handler.OnQueryResponse(response, body.Attached));
                return body.Error;
            case MessageKind.ClientWatchHistory:
                if (TryRead(ref body, out ClientWatchHistory history)) handler.OnWatchHistory(history);
                return body.Error;
            case MessageKind.ClientWatchBatch:
                if (TryRead(ref body, out ClientWatchBatch batch)) body.Require(handler.OnWatchBatch(batch, body.Attached));
                return body.Error;
            case MessageKind.ClientWatchEnd:
                if (TryRead(ref body, out ClientWatchEnd end)) handler.OnWatchEnd(end, body.Attached);
                return body.Error;
            default:
                return Reject(kind);
        }
    }
}
