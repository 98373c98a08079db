using System.Runtime.CompilerServices;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Runtime.EventLoop;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Limits the HTTP/2 streams that a rejection does not free. If a client has not ended its request, Kestrel keeps the stream for a while after the response. A
/// connection that has too many such streams, or too many unauthenticated calls, is therefore closed. Thread-safe.
/// </summary>
/// <param name="heap">Returns the node's heap accounting, or null while the node is starting.</param>
internal sealed class Http2CallLimits(Func<HeapAccount?> heap)
{
    /// <summary>The calls that every unauthenticated connection may have: a login, and the previous call, which may still be ending.</summary>
    private const int UnauthenticatedFreeCalls = 2;

    /// <summary>The further calls that all unauthenticated connections share.</summary>
    private const int UnauthenticatedCallsMax = 512;

    /// <summary>On a small node, the shared unauthenticated calls are also limited to the node's call limit divided by this number.</summary>
    private const int UnauthenticatedCallsDivisor = 4;

    /// <summary>The half-open streams that every authenticated connection may have, in addition to the shared <see cref="HalfOpenCallsMax"/>.</summary>
    private const int HalfOpenFreeCalls = 16;

    /// <summary>The memory that one header's objects use in addition to its text.</summary>
    private const int HeaderOverheadBytes = 96;

    /// <summary>How long Kestrel keeps a half-open stream after the response. It is not configurable.</summary>
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5);

    private readonly Pool _unauthenticated = new(UnauthenticatedFreeCalls);
    private readonly Pool _halfOpen = new(HalfOpenFreeCalls);

    /// <summary>The further half-open streams that all authenticated connections share.</summary>
    private int HalfOpenCallsMax => heap()?.HalfOpenCallsMax ?? MemoryPlan.HalfOpenCallsMax;

    /// <summary>
    /// Returns the number of calls that a call counts as. A call with large headers counts as several, because HTTP/2 can repeat a header of several kilobytes
    /// with one byte.
    /// </summary>
    public static int WeightOf(HttpContext context)
    {
        // The request target is stored twice: whole, and as path and query.
        long bytes = 2L * sizeof(char) * context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Length;
        foreach ((string name, StringValues values) in context.Request.Headers)
        {
            foreach (string? value in values) bytes += HeaderOverheadBytes + (sizeof(char) * (name.Length + (value?.Length ?? 0)));
        }

        return 1 + (int)(bytes / MemoryPlan.CallBytes);
    }

    /// <summary>Gives each connection its <see cref="Share"/> as a feature.</summary>
    public ConnectionDelegate Around(ConnectionDelegate http2) => connection =>
    {
        connection.Features.Set(new Share(this, connection));
        return http2(connection);
    };

    /// <summary>Counts the calls of one connection.</summary>
    internal sealed class Share(Http2CallLimits callLimits, ConnectionContext connection)
    {
        private readonly ConnectionAuthentication? _authentication = connection.Features.Get<ConnectionAuthentication>();
        private readonly StrongBox<int> _unauthenticatedCalls = new(), _halfOpenCalls = new();
        private bool _hasKeepAlive;

        public bool IsUnauthenticated => _authentication?.IsUnauthenticated == true;

        /// <inheritdoc cref="ConnectionAuthentication.WhyNotServed"/>
        public string? WhyNotServed => _authentication?.WhyNotServed;

        public Owner Owner => _authentication?.Owner ?? default;

        public ConnectionUse? Use => _authentication?.Use;

        public bool IsProvisional => _authentication?.IsProvisional == true;

        /// <summary>
        /// Counts an unauthenticated call, whatever the result. Returns false if the limit is exceeded, in which case the connection is closed.
        /// </summary>
        /// <param name="weight">See <see cref="WeightOf"/>.</param>
        /// <param name="nodeCallsMax">The node's limit on all calls, authenticated or not.</param>
        public bool TryBeginUnauthenticated(int weight, long nodeCallsMax) =>
            callLimits._unauthenticated.Add(ref _unauthenticatedCalls.Value, weight) <= Math.Min(
                UnauthenticatedCallsMax, nodeCallsMax / UnauthenticatedCallsDivisor) || Close();

        /// <summary>Registers a stream that renews leases. Returns false if the connection already has one open.</summary>
        public bool TryBeginFirstKeepAlive() => !Interlocked.Exchange(ref _hasKeepAlive, true);

        public void EndFirstKeepAlive() => Volatile.Write(ref _hasKeepAlive, false);

        /// <summary>Records that a call's response has been sent.</summary>
        /// <param name="context">The call.</param>
        /// <param name="weight">See <see cref="WeightOf"/>.</param>
        /// <param name="isUnauthenticated">Whether the call was counted by <see cref="TryBeginUnauthenticated"/>.</param>
        public void End(HttpContext context, int weight, bool isUnauthenticated)
        {
            // Trailers become available, even if there are none, once the client has ended its request.
            bool isKept = !context.Request.CheckTrailersAvailable() && !context.RequestAborted.IsCancellationRequested;
            if (isKept && !isUnauthenticated && callLimits._halfOpen.Add(ref _halfOpenCalls.Value, weight) > callLimits.HalfOpenCallsMax) _ = Close();
            if (isKept)
                _ = ReleaseLaterAsync(isUnauthenticated ? callLimits._unauthenticated : callLimits._halfOpen,
                    isUnauthenticated ? _unauthenticatedCalls : _halfOpenCalls, weight);
            else if (isUnauthenticated) _ = callLimits._unauthenticated.Add(ref _unauthenticatedCalls.Value, -weight);
        }

        /// <summary>
        /// Releases a call after Kestrel has dropped its stream. The method is static, so that its timer does not keep a closed connection and all its streams
        /// on the heap.
        /// </summary>
        private static async Task ReleaseLaterAsync(Pool pool, StrongBox<int> calls, int weight)
        {
            await Task.Delay(DrainTime).ConfigureAwait(false);
            _ = pool.Add(ref calls.Value, -weight);
        }

        private bool Close()
        {
            connection.Abort(new ConnectionAbortedException("The connection has too many unauthenticated or unfinished HTTP/2 calls."));
            return false;
        }
    }

    /// <summary>Counts calls. Each connection has a few of its own, so that others cannot starve it, and all connections share a limit for the rest.</summary>
    private sealed class Pool(int freeCalls)
    {
        private int _sharedCalls;

        /// <returns>The number of shared calls that all connections use, or 0 if this connection uses none of them.</returns>
        public int Add(ref int connectionCalls, int calls)
        {
            int after = Interlocked.Add(ref connectionCalls, calls);
            int shared = Interlocked.Add(ref _sharedCalls, Math.Max(0, after - freeCalls) - Math.Max(0, after - calls - freeCalls));
            return after <= freeCalls ? 0 : shared;
        }
    }
}
