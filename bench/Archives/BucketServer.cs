using System.Collections.Specialized;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Web;
using DEngine.Storage.Archive;

namespace DEngine.Bench.Archives;

/// <summary>A minimal S3 server on the loopback interface, which serves listings and whole files. It counts the calls, and does not check signatures.</summary>
internal sealed class BucketServer : IDisposable
{
    private const string Path = "/bench/";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private int _listings;
    private int _downloads;

    public BucketServer()
    {
        _listener.Start();
        Files.Lister = new EngineServices().WithS3().OpenS3!(Location);
        _ = AcceptAsync();
    }

    /// <summary>The files that the server serves. They must not change during a call.</summary>
    public Bucket Files { get; } = new();

    public string Location => $"s3:/{Path}?endpoint=http://{_listener.LocalEndpoint}";

    /// <summary>The delay before each response.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Keeps this process and its children from contacting AWS or the instance metadata service, and from using the developer's credentials.</summary>
    public static void Isolate()
    {
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Where(static name => name.StartsWith("AWS_", StringComparison.Ordinal)))
            Environment.SetEnvironmentVariable(name, null);
        (string, string)[] variables =
        [
            ("AWS_ACCESS_KEY_ID", "bench"), ("AWS_SECRET_ACCESS_KEY", "bench"),
            ("AWS_REGION", "us-east-1"), ("AWS_EC2_METADATA_DISABLED", "true"), ("no_proxy", "127.0.0.1"),
        ];
        foreach ((string name, string value) in variables) Environment.SetEnvironmentVariable(name, value);
    }

    /// <summary>Returns the numbers of calls since this method was last called, and resets them.</summary>
    public (int Listings, int Downloads) TakeCounts() => (Interlocked.Exchange(ref _listings, 0), Interlocked.Exchange(ref _downloads, 0));

    public void Dispose()
    {
        Files.Dispose();
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true) _ = ServeAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task ServeAsync(TcpClient client)
    {
        using TcpClient owned = client;
        client.NoDelay = true;
        using var requests = new StreamReader(client.GetStream());
        while (await requests.ReadLineAsync() is { } request)
        {
            // A GET has no body, and its headers do not matter here.
            while (await requests.ReadLineAsync() is { Length: > 0 }) continue;
            Task delay = Task.Delay(Delay);
            var url = new Uri($"http://bench{request.Split(' ')[1]}");
            byte[]? body = url.Query.Length > 0 ? List(HttpUtility.ParseQueryString(url.Query)) : Download(url.LocalPath[Path.Length..]);
            byte[] response =
            [
                .. Encoding.ASCII.GetBytes($"HTTP/1.1 {(body is null ? "404 Not Found" : "200 OK")}\r\nContent-Length: {body?.Length ?? 0}\r\n\r\n"),
                .. body ?? [],
            ];
            await delay;
            await client.GetStream().WriteAsync(response);
        }
    }

    private byte[]? Download(string name)
    {
        Interlocked.Increment(ref _downloads);
        return Files.Find(name);
    }

    /// <summary>Builds a listing response. The continuation token is the index of the next page's first row.</summary>
    private byte[] List(NameValueCollection query)
    {
        Interlocked.Increment(ref _listings);
        string prefix = query["prefix"] ?? "";
        (int first, int count) =
            (int.Parse(query["continuation-token"] ?? "0", CultureInfo.InvariantCulture), int.Parse(query["max-keys"]!, CultureInfo.InvariantCulture));
        IEnumerable<ArchiveItem> items = Files.Items.Where(item => item.Name.StartsWith(prefix, StringComparison.Ordinal));
        string[] rows = prefix.EndsWith('/')
            ? [.. items.Skip(first).Take(count + 1).Select(static item => $"<Contents><Key>{item.Name}</Key><Size>{item.Bytes}</Size></Contents>")]
            : [.. items.Select(static item => item.Name.Split('/')[0]).Distinct()
                .Select(static folder => $"<CommonPrefixes><Prefix>{folder}/</Prefix></CommonPrefixes>")];
        string end = rows.Length > count
            ? $"<IsTruncated>true</IsTruncated><NextContinuationToken>{first + count}</NextContinuationToken>"
            : "<IsTruncated>false</IsTruncated>";
        return Encoding.UTF8.GetBytes($"<ListBucketResult>{end}{string.Concat(rows.Take(count))}</ListBucketResult>");
    }
}
