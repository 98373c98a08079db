using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Server.CommandLine.Cluster;

namespace DEngine.Server.CommandLine;

/// <summary>What came back: the status and the body as it was.</summary>
internal readonly record struct ClusterReply(HttpStatusCode Status, byte[] Body);

/// <summary>
/// Asks the cluster over HTTP: any node will do, the next one when one cannot be reached. A request is only repeated while it is certain that it has not been
/// carried out.
/// </summary>
internal sealed class ClusterClient : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(150);
    private readonly HttpClient _http;
    private readonly IReadOnlyList<NodeAddress> _endpoints;
    private readonly TimeSpan _timeout;

    public ClusterClient(IReadOnlyList<NodeAddress> endpoints, TimeSpan timeout)
    {
        _endpoints = endpoints;
        _timeout = timeout;

        // What is left out is what no node needs, and what each command would spend time on.
        SocketsHttpHandler handler = new()
        {
            ConnectTimeout = TimeSpan.FromSeconds(2),
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
        };
        _http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    public void Dispose() => _http.Dispose();

    public Task<ClusterReply> GetAsync(string pathAndQuery, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Get, pathAndQuery, null, mayRepeat: true, receive: null, cancellationToken);

    public Task<ClusterReply> PostAsync(string path, byte[] json, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Post, path, json, mayRepeat: false, receive: null, cancellationToken);

    /// <summary>An order that goes on where it was when it is given again: it is, until it is over or the time is.</summary>
    public Task<ClusterReply> PostUntilDoneAsync(string path, byte[] json, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Post, path, json, mayRepeat: true, receive: null, cancellationToken);

    /// <summary>
    /// Asks for what may be large: it is handed on as it comes, and the time allowed is that between two pieces. An answer of status 200 has no body then.
    /// </summary>
    /// <exception cref="UnreachableException">Also when the connection broke off in the middle.</exception>
    public Task<ClusterReply> DownloadAsync(string path, Action<ReadOnlyMemory<byte>> receive, CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Get, path, null, mayRepeat: true, receive, cancellationToken);

    /// <exception cref="UnreachableException">No certain answer in time; the message names the node and says what to do.</exception>
    private async Task<ClusterReply> SendAsync(
        HttpMethod method, string path, byte[]? json, bool mayRepeat, Action<ReadOnlyMemory<byte>>? receive, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        string last = "", refusal = "";
        NodeAddress? hint = null;
        bool isLeaderKnown = false;
        var tries = new RequestTries(_endpoints.Count, changes: !mayRepeat, first: 0, deadline: _timeout);
        while (true)
        {
            NodeAddress endpoint = hint ?? _endpoints[tries.Endpoint];
            hint = null;
            TimeSpan now = Stopwatch.GetElapsedTime(start);
            if (!tries.MayBegin(now))
                throw refusal.Length == 0 ? Unreachable(last) : new UnreachableException($"not done within {_timeout.TotalSeconds:0.#} s: {refusal}");

            (ClusterReply? reply, string failure, TryEnd end) = _endpoints.Count > 1
                ? await TryAsync(endpoint, HttpMethod.Get, "/healthz", null, tries.PatienceWith(now), null, cancellationToken).ConfigureAwait(false)
                : (null, "", TryEnd.Answered);

            // What hangs is left alone while it is certain that nothing was sent to it.
            if (end != TryEnd.Answered)
                end = TryEnd.NotSent;
            else
                (reply, failure, end) = await TryAsync(endpoint, method, path, json, _timeout - now, receive, cancellationToken).ConfigureAwait(false);
            if (reply is { } answered && IsWorthRepeating(answered, path, method == HttpMethod.Post && mayRepeat, ref hint, ref failure))
            {
                end = TryEnd.Refused;
                isLeaderKnown |= hint is not null;

                // A node that knows no leader may be cut off, or no member at all: what the others said counts.
                if (hint is null && !((isLeaderKnown || refusal.Length > 0) && ReadError(answered)?.Error == ErrorCodes.NoLeader))
                    refusal = failure;
            }

            last = failure;
            switch (tries.After(end, namesAnother: hint is not null))
            {
                case TryStep.Done:
                    return reply!.Value;
                case TryStep.Unknown:
                    throw new UnreachableException($"{failure}: it may or may not have happened; read it back before you repeat it");
                case TryStep.AgainLater:
                    await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
                    break;
                case TryStep.Again:
                    break;
                default:
                    Invariant.Broken("a try is done, unknown, or followed by another");
                    break;
            }
        }
    }

    private async Task<(ClusterReply? Reply, string Failure, TryEnd End)> TryAsync(
        NodeAddress endpoint, HttpMethod method, string path, byte[]? json, TimeSpan left, Action<ReadOnlyMemory<byte>>? receive,
        CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(left);
        using JsonBody? content = json is null ? null : new JsonBody(json);
        try
        {
            using HttpRequestMessage request = new(method, $"http://{endpoint}{path}") { Content = content };
            HttpCompletionOption wait = receive is null ? HttpCompletionOption.ResponseContentRead : HttpCompletionOption.ResponseHeadersRead;
            using HttpResponseMessage response = await _http.SendAsync(request, wait, timeout.Token).ConfigureAwait(false);
            if (receive is not null && response.StatusCode == HttpStatusCode.OK)
            {
                await ReceiveAsync(endpoint, response, receive, timeout, cancellationToken).ConfigureAwait(false);
                return (new ClusterReply(response.StatusCode, []), "", TryEnd.Answered);
            }

            byte[] body = await response.Content.ReadAsByteArrayAsync(timeout.Token).ConfigureAwait(false);
            return (new ClusterReply(response.StatusCode, body), "", TryEnd.Answered);
        }
        catch (HttpRequestException e) when (e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
        {
            return (null, $"{endpoint} cannot be reached", TryEnd.NotSent);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && content is { IsSent: false })
        {
            return (null, $"{endpoint} did not take the connection in time", TryEnd.NotSent);
        }
        catch (HttpRequestException)
        {
            return (null, $"{endpoint} broke the connection off", TryEnd.Broken);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return (null, $"{endpoint} gave no answer in time", TryEnd.Broken);
        }
    }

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
            throw new UnreachableException($"{endpoint} broke the connection off in the middle; nothing is left of what had come. Try again, or another node");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new UnreachableException($"{endpoint} sent nothing for {_timeout.TotalSeconds:0.#} s, in the middle; nothing is left of what had come");
        }
    }

    /// <summary>Refusals that promise that nothing was done, and that may go away: no leader, not ready, overloaded; "ask the leader" of what only it can
    /// do. An order that goes on where it was may be under way as well.</summary>
    private static bool IsWorthRepeating(ClusterReply reply, string path, bool goesOn, ref NodeAddress? hint, ref string failure)
    {
        bool isNotLeader = reply.Status == HttpStatusCode.Conflict && path is ("/replace" or "/upgrade");
        bool isUnderWay = reply.Status == HttpStatusCode.GatewayTimeout && goesOn;
        if (!isNotLeader && !isUnderWay && reply.Status is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests))
            return false;

        ErrorAnswer? error = ReadError(reply);
        if (isNotLeader)
        {
            if (error?.Leader?.Address is not { } address || !NodeAddress.TryParse(address, out NodeAddress leader))
                return false;
            hint = leader;
        }
        failure = error?.Message ?? $"status {(int)reply.Status}";
        return true;
    }

    public static ErrorAnswer? ReadError(ClusterReply reply)
    {
        try
        {
            return JsonSerializer.Deserialize(reply.Body, ApiJson.Default.ErrorAnswer);
        }
        catch (JsonException)
        {
            string text = Encoding.UTF8.GetString(reply.Body.AsSpan(0, Math.Min(reply.Body.Length, 200)));
            return new ErrorAnswer("unexpected", $"status {(int)reply.Status}, and no answer of DEngine: {text.ReplaceLineEndings(" ")}", null);
        }
    }

    private UnreachableException Unreachable(string last) => new(
        $"the cluster at {string.Join(',', _endpoints)} could not be reached within {_timeout.TotalSeconds:0.#} s"
        + $"{(last.Length == 0 ? "" : $" (last: {last})")}: are the nodes running, and is --endpoints right?");

    /// <summary>Knows whether any of it has left: a connection that was never made has carried nothing.</summary>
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

/// <summary>No certain answer: exit code 3.</summary>
internal sealed class UnreachableException(string message) : Exception(message);
