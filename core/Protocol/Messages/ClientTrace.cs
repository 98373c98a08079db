using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Native client to any node: the caller's span of the next command or read on this connection. It is not answered.</summary>
/// <param name="TraceId">On the wire its bytes are in the order of W3C Trace Context.</param>
/// <param name="SpanId">Likewise.</param>
/// <param name="IsSampled">The caller records its span.</param>
internal readonly record struct ClientTrace(UInt128 TraceId, ulong SpanId, bool IsSampled) : IMessage<ClientTrace>
{
    public static MessageKind Kind => MessageKind.ClientTrace;

    public static ClientTrace Read(ref BodyReader body) => new(new UInt128(lower: body.UInt64(), upper: body.UInt64()), body.UInt64(), body.Boolean());

    public void Write(ref BodyWriter body) => body.UInt64((ulong)TraceId).UInt64((ulong)(TraceId >> 64)).UInt64(SpanId).Boolean(IsSampled);
}
