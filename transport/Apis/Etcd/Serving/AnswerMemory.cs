using System.Diagnostics.CodeAnalysis;
using DEngine.Network.Limits;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// The room of one answer that is gathered whole, from when it is read until the client has taken it. Keys and events take none: they have a
/// loan, or are a <see cref="LongAnswer"/>. Once it has taken room, it is a feature of its request.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The response disposes of the share.")]
internal sealed class AnswerMemory(EtcdNode node, ServerCallContext context)
{
    /// <summary>What an entry takes beside its key and value, as objects and on the wire.</summary>
    public const int EntryBytes = 256;

    private long _bytes;
    private MemoryShare? _share;

    public static long BytesOf(in KeyValueEntry entry) => EntryBytes + entry.Key.Length + entry.Value.Length;

    /// <exception cref="RpcException">There is no room.</exception>
    public void Add(long bytes)
    {
        _bytes += bytes;
        if (_bytes <= ByteBudget.FreeBytes) return;
        long bytesMax = node.Limits.GatheredBytesMax;
        if (_bytes > bytesMax)
            throw EtcdErrors.Own(StatusCode.ResourceExhausted,
                $"the response would exceed {bytesMax >> 20} MiB; request fewer keys by using a lower limit or a narrower range");
        if (_share is null)
        {
            HttpContext http = context.GetHttpContext();
            http.Response.RegisterForDispose(_share = new MemoryShare(_ => node.Limits.GatheredMemory, http));
            http.Features.Set(this);
        }

        if (!_share.TryHold(_bytes)) throw EtcdErrors.TooManyRequests();
    }
}
