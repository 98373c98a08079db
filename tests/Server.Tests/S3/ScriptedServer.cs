using System.Collections.Concurrent;
using System.Net;
using System.Text;

namespace DEngine.Server.Tests.S3;

/// <summary>An HTTP server on loopback, for the responses that the tests' real S3 server never gives.</summary>
internal sealed class ScriptedServer : IDisposable
{
    public const string EmptyListing = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";

    private readonly HttpListener _listener = new();

    public ScriptedServer(Func<HttpListenerRequest, (int Status, string Body)> response)
    {
        _listener.Prefixes.Add($"{Endpoint}/");
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true)
            {
                HttpListenerContext call = await _listener.GetContextAsync();
                Requests.Enqueue($"{call.Request.HttpMethod} {call.Request.RawUrl}\n{call.Request.Headers}");
                (call.Response.StatusCode, string body) = response(call.Request);
                if (Date is { } date) call.Response.Headers["Date"] = date.ToString("R");
                await call.Request.InputStream.CopyToAsync(Stream.Null);
                call.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
            }
        });
    }

    public string Endpoint { get; } = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";

    public string Location => $"s3://backups/a?endpoint={Endpoint}";

    /// <summary>The time in the server's Date header, or null for the current time.</summary>
    public DateTime? Date { get; init; }

    /// <summary>The requests received, each with its request line and headers.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    public static string Error(string code, string message = "No.") => $"<Error><Code>{code}</Code><Message>{message}</Message></Error>";

    public void Dispose() => _listener.Close();
}
