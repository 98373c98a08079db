using System.Diagnostics.CodeAnalysis;
using DEngine.Network.Limits;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Reserves memory for one response that is buffered whole, from when its data is read until the client has received it. Keys and events are not charged here,
/// because they already have a reservation or are streamed as a <see cref="StreamedResponse"/>. Once it has reserved memory, it is a feature of its request.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The response disposes of the share.")]
internal sealed class BufferedResponseMemory(EtcdNode node, ServerCallContext context)
{
    /// <summary>The memory that an entry uses in addition to its key and value, as objects and on the wire.</summary>
    public const int EntryBytes = 256;

    private long _bytes;
    private MemoryShare? _share;

    public static long BytesOf(in KeyValueEntry entry) => EntryBytes + entry.Key.Length + entry.Value.Length;

    /// <exception cref="RpcException">The response is too large, or the memory budget is exhausted.</exception>
    public void Add(long bytes)
    {
        _bytes += bytes;
        if (_bytes <= ByteBudget.FreeBytes) return;
        long bytesMax = node.Limits.BufferedResponseBytesMax;
        if (_bytes > bytesMax)
            throw EtcdErrors.Own(StatusCode.ResourceExhausted,
                $"the response would exceed {bytesMax >> 20} MiB; request fewer keys by using a lower limit or a narrower range");
        if (_share is null)
        {
            HttpContext http = context.GetHttpContext();
            http.Response.RegisterForDispose(_share = new MemoryShare(_ => node.Limits.BufferedResponseMemory, http));
            http.Features.Set(this);
        }

        if (!_share.TryHold(_bytes)) throw EtcdErrors.TooManyRequests();
    }
}
