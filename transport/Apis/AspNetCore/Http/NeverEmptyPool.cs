using System.Buffers;
using Microsoft.AspNetCore.Connections.Features;

namespace DEngine.Server.Http;

/// <summary>
/// The memory pool of every HTTP/1.1 and HTTP/2 connection, which never returns an empty buffer. An encoder requests a size of 0 when any buffer will do.
/// Before the headers are sent, and after the client has disconnected, Kestrel passes that size on to the pool, and the shared pool returns an empty buffer.
/// Protobuf then repeats the request forever, and other encoders throw.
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
