using System.Buffers;
using Microsoft.AspNetCore.Connections.Features;

namespace DEngine.Server.Http;

/// <summary>
/// The memory of every connection of HTTP/1.1 and HTTP/2. An encoder asks for a size of 0 when any buffer will do. Before the headers and after its client has
/// left, Kestrel passes that size on to the pool, and the shared pool answers with an empty buffer. Protobuf then asks again for ever, and other encoders throw.
/// </summary>
internal sealed class NeverEmptyPool : MemoryPool<byte>, IMemoryPoolFeature
{
    private const int DefaultSize = -1;

    public static NeverEmptyPool Instance { get; } = new();

    public MemoryPool<byte> MemoryPool => this;

    public override int MaxBufferSize => Shared.MaxBufferSize;

    public override IMemoryOwner<byte> Rent(int minBufferSize = DefaultSize) => Shared.Rent(minBufferSize == 0 ? DefaultSize : minBufferSize);

    protected override void Dispose(bool disposing)
    {
    }
}
