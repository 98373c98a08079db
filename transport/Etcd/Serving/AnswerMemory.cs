using System.Diagnostics.CodeAnalysis;
using DEngine.Network.Limits;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// The room of one answer, from when it is read until the client has taken it. An answer of etcd's is one message however long it is, so it shares the larger
/// budget with the events of watches. Once it has taken room, it is a feature of its request.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The response disposes of the share.")]
internal sealed class AnswerMemory(EtcdNode node, ServerCallContext context)
{
    /// <summary>What an entry takes beside its key and value, as objects and on the wire.</summary>
    private const int EntryBytes = 256;

    private long _bytes;
    private MemoryShare? _share;

    public static long BytesOf(in KeyValueEntry entry) => EntryBytes + entry.Key.Length + entry.Value.Length;

    /// <exception cref="RpcException">There is no room.</exception>
    public void Add(IReadOnlyList<KeyValueEntry> entries) => Add(BytesOf(entries));

    /// <summary>Takes room for so many entries, and for so many bytes of keys and values.</summary>
    /// <exception cref="RpcException">There is no room.</exception>
    public void Add(long entries, long bytes) => Add((entries * EntryBytes) + bytes);

    /// <inheritdoc cref="Add(IReadOnlyList{KeyValueEntry})"/>
    public void Add(long bytes)
    {
        _bytes += bytes;
        if (_bytes <= ByteBudget.FreeBytes) return;
        long bytesMax = node.Limits.AnswerBytesMax;
        if (_bytes > bytesMax)
            throw EtcdErrors.Own(StatusCode.ResourceExhausted, $"the answer would exceed {bytesMax >> 20} MiB; ask for fewer keys, by a lower limit or a narrower range");
        if (_share is null)
        {
            HttpContext http = context.GetHttpContext();
            http.Response.RegisterForDispose(_share = new MemoryShare(node.Limits.WatchMemory, http));
            http.Features.Set(this);
        }

        if (!_share.TryHold(_bytes)) throw EtcdErrors.TooManyRequests();
    }

    /// <summary>Entries that were added are left out of the answer. Their room serves the next ones.</summary>
    public void Remove(IReadOnlyList<KeyValueEntry> entries) => _bytes -= BytesOf(entries);

    /// <summary>The answer is begun again.</summary>
    public void Clear()
    {
        _bytes = 0;
        _share?.TryHold(0);
    }

    private static long BytesOf(IReadOnlyList<KeyValueEntry> entries)
    {
        long bytes = 0;
        for (int i = 0; i < entries.Count; i++) bytes += BytesOf(entries[i]);
        return bytes;
    }
}
