using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Native client to any node: identifies the caller's trace span for the next command or read on this connection. This message has no response.
/// </summary>
/// <param name="TraceId">The trace ID. On the wire, its bytes are in the order of W3C Trace Context.</param>
/// <param name="SpanId">The span ID, in the same byte order.</param>
/// <param name="IsSampled">Whether the caller records its span.</param>
internal readonly record struct ClientTrace(UInt128 TraceId, ulong SpanId, bool IsSampled) : IMessage<ClientTrace>
{
    public static MessageKind Kind => MessageKind.ClientTrace;

    public static ClientTrace Read(ref BodyReader body) => new(new UInt128(lower: body.UInt64(), upper: body.UInt64()), body.UInt64(), body.Boolean());

    public void Write(ref BodyWriter body) => body.UInt64((ulong)TraceId).UInt64((ulong)(TraceId >> 64)).UInt64(SpanId).Boolean(IsSampled);
}
