using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.FrontEnds.Adapters;

/// <summary>HTTP/1.1 to one node.</summary>
internal sealed class HttpWire(string address) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 })
    {
        BaseAddress = new Uri($"http://{address}"),
        Timeout = 2 * RealCluster.WaitLimit,
    };

    /// <summary>Sends a POST, or a GET if there is no body, and returns the response line by line.</summary>
    public async IAsyncEnumerable<(int Status, string Line)> SendAsync(
        string path, string? body, string? authorization, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = new(body is null ? HttpMethod.Get : HttpMethod.Post, new Uri(path, UriKind.Relative));
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8);
        if (authorization is not null) request.Headers.TryAddWithoutValidation("Authorization", authorization);
        using HttpResponseMessage response = await ReachAsync(_http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken));
        using StreamReader lines = new(await response.Content.ReadAsStreamAsync(cancellationToken));
        while (await ReachAsync(lines.ReadLineAsync(cancellationToken).AsTask()) is { } line) yield return ((int)response.StatusCode, line);
    }

    public void Dispose() => _http.Dispose();

    private static async Task<T> ReachAsync<T>(Task<T> step)
    {
        try
        {
            return await step;
        }
        catch (Exception error) when (error is HttpRequestException or IOException)
        {
            throw new InvalidRequestException(error.Message, Cases.Unreachable);
        }
    }
}
