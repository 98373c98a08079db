using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Http;

/// <summary>A web application with a remote cluster.</summary>
public sealed class EndUserErrorTests
{
    [Theory]
    [InlineData("Production")]
    [InlineData("Development")]
    public async Task Cluster_errors_are_logged_and_their_details_are_hidden_from_visitors_outside_Development(string environment)
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1);
        IKeyValueClient root = cluster[1].Client;
        await root.PutAsync("open/stray", "x");
        await root.Auth.AddUserAsync("root", "secret");
        await root.Auth.GrantRoleAsync("root", "root");
        await root.Auth.AddUserAsync("shop-service", "secret");
        await root.Auth.AddRoleAsync("shop");
        await root.Auth.GrantPermissionAsync("shop", KeyRange.Prefix("open/"), KeyAccess.ReadWrite);
        await root.Auth.GrantRoleAsync("shop-service", "shop");
        await root.Auth.EnableAsync();

        var log = new ErrorLog();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = environment });
        builder.Logging.ClearProviders().AddProvider(log);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddDEngineClient($"{cluster.Endpoints[0]},user=shop-service,password=secret,requestTimeout=3s");
        await using WebApplication app = builder.Build();
        app.UseDEngineErrors();
        app.MapDEngineMonitoring();
        app.MapGet("/banner", async (IKeyValueClient store) => await store.GetAsync("internal/banner"));
        app.MapGet("/lock", async (IKeyValueClient store) => await store.TryLockAsync("open") is null);
        app.MapGet("/order", string () => throw new InvalidRequestException("An order needs an item."));
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        await Waiting.UntilAsync(async () => (await GetAsync("/readyz")).Code == 200);

        Assert.Contains("An order needs an item.", (await GetAsync("/order")).Body, StringComparison.Ordinal);
        await AssertHiddenAsync("/banner", 500, "shop-service");
        await AssertHiddenAsync("/lock", 400, "open/stray");
        await cluster.StopNodeAsync(1);
        await AssertHiddenAsync("/banner", 503, cluster.Endpoints[0]);
        Assert.Equal((200, 503), ((await GetAsync("/healthz")).Code, (await GetAsync("/primary")).Code));
        Assert.DoesNotContain(cluster.Endpoints[0], (await GetAsync("/readyz")).Body, StringComparison.Ordinal);

        async Task AssertHiddenAsync(string path, int status, string detail)
        {
            CallResponse reply = await GetAsync(path);
            Assert.Equal((status, environment == "Development"), (reply.Code, reply.Body.Contains(detail, StringComparison.Ordinal)));
            Assert.Contains(log.Messages, message => message.Contains(detail, StringComparison.Ordinal));
        }

        async Task<CallResponse> GetAsync(string path)
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative));
            return await CallResponse.Of(response);
        }
    }

    private sealed class ErrorLog : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Messages { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Messages.Enqueue(exception?.Message ?? "");

        public void Dispose()
        {
        }
    }
}
