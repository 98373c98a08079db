using System.Collections.Concurrent;
using System.Net;
using DEngine.Server.Tests.S3;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace DEngine.Server.Tests.Processes;

/// <summary>Runs the program with every proxy variable set to a mock proxy, which forwards nothing.</summary>
public sealed class ProxyVariableTests : IAsyncLifetime
{
    private const string ProxyPassword = "not-for-any-message";

    private readonly ConcurrentQueue<string> _proxied = new();
    private WebApplication _proxy = null!;
    private int _status = StatusCodes.Status200OK;

    private string ProxyAddress => new Uri(_proxy.Urls.Single()).Authority;

    private string[] WithProxy =>
    [
        "env", "-u", "no_proxy", "-u", "NO_PROXY",
        .. ((string[])["http_proxy", "https_proxy", "all_proxy"]).Select(name => $"{name}=http://user:{ProxyPassword}@{ProxyAddress}"),
    ];

    public async Task InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _proxy = builder.Build();
        _proxy.Run(context =>
        {
            _proxied.Enqueue($"{context.Request.Host}");
            context.Response.StatusCode = _status;
            return context.Response.WriteAsync(ScriptedServer.EmptyListing);
        });
        await _proxy.StartAsync();
    }

    public async Task DisposeAsync() => await _proxy.DisposeAsync();

    [Fact]
    public async Task Nodes_the_command_line_and_a_local_collector_are_reached_directly()
    {
        using ScriptedServer collector = new(_ => (200, ""));
        using RealCluster cluster = await RealCluster.StartAsync(2, "",
        [
            .. WithProxy, $"OTEL_EXPORTER_OTLP_ENDPOINT={collector.Endpoint}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf", "OTEL_BSP_SCHEDULE_DELAY=20",
        ]);

        foreach (string[] command in (string[][])[["put", "k", "v"], ["cluster"]])
        {
            foreach (string node in cluster.Addresses) await RunAsync([RealNode.Executable, .. command, "--endpoints", node, "--wait", "--timeout", "60"]);
        }

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("traceparent", "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01");
        Assert.Contains("\"v\"", await http.GetStringAsync(new Uri($"http://{cluster.Addresses[0]}/get?key=k")), StringComparison.Ordinal);
        await RealCluster.UntilAsync(() => Task.FromResult(!collector.Requests.IsEmpty || !_proxied.IsEmpty));
        Assert.Empty(_proxied);
    }

    [Fact]
    public async Task S3_and_its_credentials_endpoint_on_this_machine_are_reached_directly()
    {
        using ScriptedServer local = new(request => (200, request.RawUrl != "/credentials" ? ScriptedServer.EmptyListing
            : $$"""{"AccessKeyId":"of-task","SecretAccessKey":"secret","Token":"session","Expiration":"{{DateTime.UtcNow.AddHours(1):s}}Z"}"""));

        // The bucket is empty, so the command fails after it has listed it.
        await RunAsync(
        [
            .. AwsEnvironment.WithoutCredentials, $"AWS_CONTAINER_CREDENTIALS_FULL_URI={local.Endpoint}/credentials",
            RealNode.Executable, "backup", "list", "--from", local.Location,
        ], succeeds: false);

        Assert.Empty(_proxied);
        Assert.Contains("Credential=of-task/", local.Requests.Last(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Remote_S3_is_reached_through_the_proxy_and_a_failure_names_it()
    {
        _status = StatusCodes.Status403Forbidden;

        string reported = await RunAsync([RealNode.Executable, "backup", "list", "--from", "s3://backups/a?endpoint=http://s3.invalid"], succeeds: false);

        Assert.Contains("s3.invalid", _proxied);
        Assert.Contains($"through the proxy {ProxyAddress}", reported, StringComparison.Ordinal);
        Assert.DoesNotContain(ProxyPassword, reported, StringComparison.Ordinal);
    }

    private async Task<string> RunAsync(string[] command, bool succeeds = true)
    {
        using RealNode process = RealNode.Run([.. WithProxy, .. command]);
        int exitCode = await process.WaitForExitAsync();
        Assert.True((exitCode == 0) == succeeds, $"exit code {exitCode}: {process.Output}");
        return process.Output;
    }
}
