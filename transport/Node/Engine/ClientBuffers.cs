using DEngine.Network.Responses;

namespace DEngine.Engine;

/// <summary>The full sizes of the buffers for large requests and responses.</summary>
/// <param name="PendingWriteBytes">See <see cref="MemoryPlan.PendingWriteBytes"/>.</param>
internal readonly record struct ClientBuffers(long PendingWriteBytes)
{
    /// <summary>The budget for HTTP and gRPC requests that are being received.</summary>
    public long RequestBytes => 2 * PendingWriteBytes;

    /// <summary>The budget for HTTP and gRPC responses that are streamed from the store.</summary>
    public long StreamedBytes => 6 * PendingWriteBytes;

    /// <summary>The budget for etcd API responses that can only be built in memory.</summary>
    public long GatheredBytes => 2 * PendingWriteBytes;

    /// <summary>The budget for the enlarged send buffers of TLS connections.</summary>
    public long TlsBytes => 2 * PendingWriteBytes;

    /// <summary>
    /// The budget for the requests of native clients. They get the same amount again for streamed responses, and half of it for waiting reads.
    /// </summary>
    public long NativeBytes => 2 * PendingWriteBytes;

    /// <summary>The total size of the request buffers. They never shrink, because one slow upload could then block every large write.</summary>
    public long FixedBytes => RequestBytes + NativeBytes;

    /// <summary>The total size of the other buffers, which shrink under memory pressure.</summary>
    public long ShrinkingBytes => WithLoans(StreamedBytes) + GatheredBytes + TlsBytes + WithLoans(NativeBytes) + (NativeBytes / 2);

    private static long WithLoans(long streamedBytes) => streamedBytes + (streamedBytes / ResponseMemoryPool.LenderDivisor);
}
