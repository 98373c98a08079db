using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using DEngine.Connection;
using DEngine.Network.Limits;
using DEngine.Network.Quotas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Server.CommandLine.Cluster;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;
using DEngine.Tls;

namespace DEngine.Server.CommandLine;

/// <summary>A response from the cluster, with its status and its unmodified body.</summary>
internal readonly record struct ClusterReply(HttpStatusCode Status, byte[] Body)
{
    /// <summary>The result of a command that has printed its responses as they arrived.</summary>
    public static ClusterReply Printed { get; } = new(HttpStatusCode.OK, []) { IsPrinted = true };

    public bool IsPrinted { get; private init; }
}

/// <summary>
/// Sends requests to the cluster over HTTP. Any node can serve them, and the next one is tried when a node cannot be reached. A request that is not safe to
/// repeat is retried only while it is certain that it has not been executed.
/// </summary>
internal sealed partial class ClusterClient : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(150);

    /// <summary>The time that newly started nodes get to connect to each other.</summary>
    private static readonly TimeSpan ConnectingTime = TimeSpan.FromMilliseconds(500);

    private readonly HttpClient _http;
    private readonly IReadOnlyList<NodeAddress> _endpoints;
    private readonly TimeSpan _timeout;
    private readonly Action<string> _warn;
    private bool _hasWarnedOfSilence;

    /// <summary>The timeout of each step of connecting. It is raised to stay above the timeout of a survey (a readiness check of all endpoints).</summary>
    private TimeSpan _connectTime = TimeSpan.FromSeconds(2);

    public ClusterClient(IReadOnlyList<NodeAddress> endpoints, TimeSpan timeout, Action<string> warn)
    {
        _warn = warn;
        _endpoints = endpoints;
        _timeout = timeout;

        // Disable the features that no node needs, and that would cost every command time.
        SocketsHttpHandler handler = new()
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            ConnectCallback = (connection, cancellationToken) =>
                TcpDialer.OpenStreamAsync(connection.DnsEndPoint, Dialing with { ConnectTimeout = _connectTime }, cancellationToken),
        };
        _http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>Whether to keep trying until the timeout, even if no node or no majority is running.</summary>
    public bool Waits { get; set; }

    /// <summary>Whether a response that reports progress restarts the timeout.</summary>
    public bool WaitsWhileProgressing { get; set; }

    /// <summary>The revision up to which a watch has received its events. Further requests resume after it.</summary>
    public long? LastEventId { get; set; }

    /// <summary>The ID of the lineage (the cluster's history) in which a watch started. It is sent with further requests.</summary>
    private string? WatchedHistory { get; set; }

    /// <summary>The idempotency key that is sent with every request that has a body, except the authentication request, or null for none.</summary>
    public string? IdempotencyKey { get; set; }

    public ConnectionOptions Dialing { get; init; } = new();

    /// <summary>The most recent survey, or null before the first request.</summary>
    public ClusterSurvey? Survey { get; private set; }

    /// <summary>A sentence that describes the outcome of a request that ends now without a response.</summary>
    public string Outcome => !MayHaveChanged ? "Nothing was changed."
        : IdempotencyKey is null ? "The outcome is unknown: the request may or may not have been applied."
        : "The outcome is unknown: the request may or may not have been applied. "
            + $"To apply it exactly once, retry it with --idempotency-key {ScreenText.Quote(IdempotencyKey)}.";

    /// <summary>Whether a request that changes something has been sent, and was not rejected.</summary>
    public bool MayHaveChanged { get; private set; }

    public void Dispose() => _http.Dispose();

    public Task<ClusterReply> GetAsync(string pathAndQuery, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Get, pathAndQuery, null, mayRetry: true, receive: null, cancellationToken);

    public Task<ClusterReply> PostAsync(string path, byte[] json, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Post, path, json, mayRetry: false, receive: null, cancellationToken);

    /// <summary>Posts an admin request that resumes where it left off when it is sent again. It is retried until it completes or the timeout expires.</summary>
    public Task<ClusterReply> PostUntilDoneAsync(string path, byte[] json, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Post, path, json, mayRetry: true, receive: null, cancellationToken);

    /// <summary>
    /// Requests a response that may be large. The body is passed on as it arrives, and the timeout applies to the time between two chunks. A response with
    /// status 200 is therefore returned without a body.
    /// </summary>
    /// <exception cref="UnreachableException">The cluster could not be reached, or the connection broke in the middle of the response.</exception>
    public Task<ClusterReply> DownloadAsync(string path, Action<ReadOnlyMemory<byte>> receive, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Get, path, null, mayRetry: true, receive, cancellationToken);

    /// <exception cref="UnreachableException">No definite response arrived in time. The message names the node and says what to do.</exception>
    private async Task<ClusterReply> SendCoreAsync(
        HttpMethod method, string path, byte[]? json, bool mayRetry, Action<ReadOnlyMemory<byte>>? receive, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        string rejection = "";
        NodeAddress? hint = null;
        bool isLeaderKnown = false;
        var tries = new RequestAttempts(_endpoints.Count, changes: !mayRetry, first: 0, deadline: _timeout);
        ClusterSurvey survey = Survey = BeginSurvey(tries.PatienceWith(TimeSpan.Zero), cancellationToken);
        while (true)
        {
            TimeSpan timeout = hint is null ? await GetAttemptTimeoutAsync(survey, tries.Endpoint, path).ConfigureAwait(false) : _timeout;
            NodeAddress endpoint = hint ?? _endpoints[tries.Endpoint];
            bool isHinted = hint is not null;
            hint = null;
            TimeSpan now = Stopwatch.GetElapsedTime(start);
            if (!tries.MayBegin(now))
                throw await FailureAsync(survey,
                    $"the request timed out after {_timeout.TotalSeconds:0.###} s{(rejection.Length == 0 ? "" : $": {rejection}")}").ConfigureAwait(false);

            (ClusterReply? reply, string failure, AttemptEnd end) = timeout == TimeSpan.Zero
                ? new Attempt(null, "", AttemptEnd.NotSent)
                : await TryAsync(endpoint, method, path, json, Min(timeout, _timeout - now), receive, cancellationToken).ConfigureAwait(false);
            MayHaveChanged |= json is not null && path != LoginPath && (end == AttemptEnd.Broken || reply?.Status == HttpStatusCode.GatewayTimeout);
            if (end == AttemptEnd.Broken && timeout == _timeout && rejection.Length == 0)
                rejection = failure;
            if (isHinted && reply is null)
                rejection = $"only the leader can handle this request, and the leader at {failure}. "
                    + "Use --endpoints to specify an address at which it is reachable";
            if (reply is { } received && IsRetryable(received, path, method == HttpMethod.Post && mayRetry, ref hint, ref failure))
            {
                end = AttemptEnd.Refused;
                isLeaderKnown |= hint is not null;
                if (WaitsWhileProgressing && ReadError(received).HasProgressed is true)
                    start = Stopwatch.GetTimestamp();

                // A node that knows no leader may be partitioned, or not a member at all, so prefer what the other nodes reported.
                if (hint is null && !((isLeaderKnown || rejection.Length > 0) && ReadError(received).Error == ErrorCodes.NoLeader))
                    rejection = failure;

                // The node delays its rejection of a request that exceeds a rate limit. If the next attempt timed out during that delay, this rejection would
                // turn into an unknown outcome.
                TimeSpan respondedAt = Stopwatch.GetElapsedTime(start);
                if (received.Status == HttpStatusCode.TooManyRequests && (respondedAt - now).TotalMilliseconds >= RequestRates.RejectionPauseMsMin
                    && (_timeout - respondedAt - (Pause * 2)).TotalMilliseconds < RequestRates.RejectionPauseMsMax)
                {
                    throw await FailureAsync(survey, $"the request timed out after {_timeout.TotalSeconds:0.###} s: {failure}").ConfigureAwait(false);
                }
            }

            switch (tries.After(end, namesAnother: hint is not null))
            {
                case AttemptStep.Done:
                    return reply!.Value;
                case AttemptStep.Unknown:
                    throw new UnreachableException(
                        $"{failure}. The outcome is unknown: the request may or may not have been applied. Check its effect before you retry");
                case AttemptStep.AgainLater:
                    await ThrowIfWaitingIsPointlessAsync(survey, Stopwatch.GetElapsedTime(start)).ConfigureAwait(false);
                    await WarnOfSilenceAsync(survey).ConfigureAwait(false);
                    await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);

                    // Start a new survey only if enough time is left, because otherwise healthy nodes would be reported as unresponsive.
                    if (_timeout - Stopwatch.GetElapsedTime(start) is var left && left > Pause * 2)
                        survey = Survey = BeginSurvey(tries.PatienceWith(_timeout - left), cancellationToken);
                    break;
                case AttemptStep.Again:
                    break;
                default:
                    Invariant.Broken("an attempt is completed, has an unknown outcome, or is retried");
                    break;
            }
        }
    }

    /// <summary>
    /// Starts a survey. With TLS it allows more time, because a process's first TLS handshake also loads the cryptography library, which takes longer than the
    /// round trips.
    /// </summary>
    private ClusterSurvey BeginSurvey(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (timeout * 2 > _connectTime)
            _connectTime = timeout * 2;
        return new(_endpoints,
            (endpoint, path) => TryAsync(endpoint, HttpMethod.Get, path, null, Dialing.Tls is null ? timeout : timeout * 1.75, null, cancellationToken));
    }

    /// <summary>
    /// Returns how long an endpoint gets for the request. Zero means that the request is not sent there, so the outcome stays certain. Without a leader, a node
    /// can still report what it knows, accept a data loss, and serve eventual reads, which may be its configured default.
    /// </summary>
    private async Task<TimeSpan> GetAttemptTimeoutAsync(ClusterSurvey survey, int endpoint, string path)
    {
        if (!await survey.IsWorthAskingAsync(endpoint).ConfigureAwait(false))
            return TimeSpan.Zero;
        bool isLocal = path.Split('?')[0] is "/cluster" or TopApi.Path or "/accept-loss"
            or LoginPath or "/machines/show" or "/machines/state" or "/machines/log"
            || path.Contains("consistency=eventual", StringComparison.OrdinalIgnoreCase);
        if (isLocal || !await survey.LacksLeaderAsync(endpoint).ConfigureAwait(false))
            return _timeout;
        return path.Split('?')[0] is "/get" or "/scan" ? Pause * 2 : TimeSpan.Zero;
    }

    /// <summary>Throws if waiting is pointless. The client waits for an election, but not for nodes that someone has to start.</summary>
    private async Task ThrowIfWaitingIsPointlessAsync(ClusterSurvey survey, TimeSpan now)
    {
        if (Waits)
            return;
        if (await survey.AreAllUnreachableAsync().ConfigureAwait(false))
            throw await FailureAsync(survey, "the cluster could not be reached: start it, correct --endpoints or the certificates, or add --wait")
                .ConfigureAwait(false);
        if (now < ConnectingTime)
            return;
        if (await survey.MissingMajorityAsync().ConfigureAwait(false) is { } missing)
            throw await FailureAsync(survey, missing).ConfigureAwait(false);
        if (await survey.HasNoMemberAsync().ConfigureAwait(false))
            throw await FailureAsync(survey,
                "none of the nodes that responded counts as a cluster member: specify another node with --endpoints").ConfigureAwait(false);
    }

    /// <summary>Warns once if no endpoint responds. A frozen node cannot be distinguished from a slow one, so the client keeps waiting.</summary>
    private async Task WarnOfSilenceAsync(ClusterSurvey survey)
    {
        if (Waits || _hasWarnedOfSilence || !await survey.IsSilentAsync().ConfigureAwait(false))
            return;
        _hasWarnedOfSilence = true;
        _warn($"no endpoint is responding; retrying for up to {_timeout.TotalSeconds:0.###} s in total{await survey.DescribeAsync().ConfigureAwait(false)}");
    }

    private async Task<UnreachableException> FailureAsync(ClusterSurvey survey, string reason) =>
        new($"{reason.TrimEnd('.')}. {Outcome}{await survey.DescribeAsync().ConfigureAwait(false)}", await survey.ErrorCodeAsync().ConfigureAwait(false));

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private async Task<Attempt> TryAsync(
        NodeAddress endpoint, HttpMethod method, string path, byte[]? json, TimeSpan left, Action<ReadOnlyMemory<byte>>? receive,
        CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(left);
        using JsonBody? content = json is null ? null : new JsonBody(json);
        try
        {
            using HttpRequestMessage request = new(method, TcpDialer.UrlOf(endpoint, path)) { Content = content };

            // A node that rejects a large body may close the connection in the middle of it, and its definite response would be lost. So ask the
            // node first (Expect: 100-continue).
            request.Headers.ExpectContinue = json?.Length > ByteBudget.FreeBytes;
            if (_token is not null)
                request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", _token);
            if (IdempotencyKey is not null && json is not null && path != LoginPath)
                request.Headers.Add("Idempotency-Key", IdempotencyKey);
            if (NeedsLeader(path))
                request.Headers.Add(LeaderRelay.Header, "leader");
            if (path.StartsWith("/snapshot", StringComparison.Ordinal))
                request.Headers.Add(LateError.Header, LateError.InBody);
            if (LastEventId is { } seen && receive is not null)
                request.Headers.Add(WatchApi.LastEventHeader, $"{seen}");
            if (WatchedHistory is not null)
                request.Headers.Add(WatchApi.HistoryHeader, WatchedHistory);
            HttpCompletionOption wait = receive is null ? HttpCompletionOption.ResponseContentRead : HttpCompletionOption.ResponseHeadersRead;
            using HttpResponseMessage response = await _http.SendAsync(request, wait, timeout.Token).ConfigureAwait(false);
            if (response.Headers.TryGetValues(NodeHandle.StandingHeader, out IEnumerable<string>? standing))
                _warn($"{endpoint} does not count as a member ({standing.First()}): its data may be stale or missing. Specify another node with --endpoints");
            if (receive is not null && response.StatusCode == HttpStatusCode.OK)
            {
                if (response.Headers.TryGetValues(WatchApi.HistoryHeader, out IEnumerable<string>? history))
                    WatchedHistory = history.First();
                await ReceiveAsync(endpoint, response, receive, timeout, cancellationToken).ConfigureAwait(false);
                return new(new ClusterReply(response.StatusCode, []), "", AttemptEnd.Answered);
            }

            byte[] body = await response.Content.ReadAsByteArrayAsync(timeout.Token).ConfigureAwait(false);
            return new(new ClusterReply(response.StatusCode, body), "", AttemptEnd.Answered);
        }
        catch (HttpRequestException e) when (e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
        {
            string reason = e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused } ? "refused the connection"
                : e.HttpRequestError == HttpRequestError.NameResolutionError ? "has a host name that cannot be resolved"
                : e.InnerException is TlsException tls
                    ? $"cannot be reached over TLS: {tls.Message}{(tls.HasNoCertificate ? "" : " (check DENGINE_SECRET or --cacert, and --endpoints)")}"
                : $"cannot be reached: {e.InnerException?.Message}";
            return new(null, $"{endpoint} {reason}", content is { IsSent: true } ? AttemptEnd.Broken : AttemptEnd.NotSent);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && content is { IsSent: false })
        {
            return new(null, SlowLookupOf(endpoint) ?? $"{endpoint} did not accept the connection in time", AttemptEnd.NotSent);
        }
        catch (HttpRequestException)
        {
            return new(null, $"{endpoint} closed the connection unexpectedly", content is { IsSent: false } ? AttemptEnd.NotSent : AttemptEnd.Broken);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(null, SlowLookupOf(endpoint) ?? $"{endpoint} did not respond in time", AttemptEnd.Broken);
        }
        catch (OperationCanceledException) when (content is { IsSent: true } && path != LoginPath)
        {
            MayHaveChanged = true;
            throw;
        }
    }

    private string? SlowLookupOf(NodeAddress endpoint) =>
        Dialing.Names.IsPending(endpoint.Host) ? $"{endpoint} has a host name that was not resolved in time (is a DNS server down?)" : null;

    private static bool NeedsLeader(string path) => path is "/replace" or "/upgrade";

    private async Task ReceiveAsync(
        NodeAddress endpoint, HttpResponseMessage response, Action<ReadOnlyMemory<byte>> receive, CancellationTokenSource timeout,
        CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[128 << 10];
        try
        {
            using Stream body = await response.Content.ReadAsStreamAsync(timeout.Token).ConfigureAwait(false);
            while (true)
            {
                timeout.CancelAfter(_timeout);
                int count = await body.ReadAsync(buffer, timeout.Token).ConfigureAwait(false);
                if (count == 0)
                    return;
                receive(buffer.AsMemory(0, count));
            }
        }
        catch (Exception broken) when (broken is HttpRequestException or HttpIOException)
        {
            throw new UnreachableException(
                $"{endpoint} closed the connection in the middle of the response; the partial data was discarded. Retry, or use another node");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new UnreachableException(
                $"{endpoint} sent nothing for {_timeout.TotalSeconds:0.###} s in the middle of the response; the partial data was discarded");
        }
    }

    /// <summary>
    /// Returns whether a response is worth retrying. That is true of transient rejections which guarantee that nothing was done: no leader, not ready,
    /// overloaded, or a redirect to the leader for a request that only the leader can handle. It is also true of a resumable admin request that may still be in
    /// progress.
    /// </summary>
    private static bool IsRetryable(ClusterReply reply, string path, bool isResumable, ref NodeAddress? hint, ref string failure)
    {
        bool isNotLeader = reply.Status == HttpStatusCode.Conflict && NeedsLeader(path);
        bool isUnderWay = reply.Status == HttpStatusCode.GatewayTimeout && isResumable;
        if (!isNotLeader && !isUnderWay && reply.Status is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests))
            return false;

        ErrorResponseBody error = ReadError(reply);
        if (isNotLeader)
        {
            if (error.Leader?.Address is not { } address || !NodeAddress.TryParse(address, out NodeAddress leader))
                return false;
            hint = leader;
        }
        failure = error.Message;
        return true;
    }

    public static ErrorResponseBody ReadError(ClusterReply reply)
    {
        try
        {
            return JsonSerializer.Deserialize(reply.Body, ApiJson.Default.ErrorResponseBody) is { Message: not null } error ? error : throw new JsonException();
        }
        catch (JsonException)
        {
            string text = Encoding.UTF8.GetString(reply.Body.AsSpan(0, Math.Min(reply.Body.Length, 200)));
            return new ErrorResponseBody("unexpected",
                $"unexpected response with status {(int)reply.Status} that did not come from DEngine: {text.ReplaceLineEndings(" ")}", null);
        }
    }

    /// <summary>A request body that records whether any of it has been sent, because a connection that was never established has carried nothing.</summary>
    private sealed class JsonBody : HttpContent
    {
        private readonly byte[] _json;

        public JsonBody(byte[] json)
        {
            _json = json;
            Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        public bool IsSent { get; private set; }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            IsSent = true;
            return stream.WriteAsync(_json, 0, _json.Length);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = _json.Length;
            return true;
        }
    }
}
