using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace DEngine.Aspire.Tests;

/// <summary>Checks the conventions of an Aspire client integration. No client is resolved, so no connection is opened.</summary>
public sealed class ClientTests
{
    [Fact]
    public async Task Options_come_from_the_section_then_from_the_named_one_then_from_the_connection_string()
    {
        HostApplicationBuilder builder = Builder(
            ("Aspire:DEngine:Client:Options:RequestTimeout", "1s"),
            ("Aspire:DEngine:Client:Options:RequestsMax", "1"), ("Aspire:DEngine:Client:Options:KeyBytesMax", "1"),
            ("Aspire:DEngine:Client:store:Options:RequestsMax", "2"), ("Aspire:DEngine:Client:store:Options:KeyBytesMax", "2"),
            ("Aspire:DEngine:Client:ConnectionString", "127.0.0.1:1"), ("ConnectionStrings:store", "127.0.0.1:2,keyBytesMax=3"));
        DEngineClientOptions? read = null;
        builder.AddDEngineClient("store", configureOptions: options => read = options);
        using IHost host = builder.Build();
        await host.StartAsync();

        Assert.Equal((TimeSpan.FromSeconds(1), 2, 3, "127.0.0.1:2"), (read!.RequestTimeout, read.RequestsMax, read.KeyBytesMax, read.Endpoints.Single()));
        Assert.Equal(["dengine"], ChecksOf(host));
        Assert.NotNull(host.Services.GetService<TracerProvider>());
        Assert.NotNull(host.Services.GetService<MeterProvider>());
    }

    [Theory]
    [InlineData("Aspire:DEngine:Client:Options:Endpoints:0", "ConnectionStrings:store")]
    [InlineData("Aspire:DEngine:Client:Options:Endpoints:1", "Aspire:DEngine:Client:store:Options:Endpoints:0")]
    [InlineData("ConnectionStrings:store", "Aspire:DEngine:Client:store:Options:Endpoints:0")]
    public async Task Endpoints_in_a_later_source_replace_those_in_an_earlier_one(string earlier, string later)
    {
        HostApplicationBuilder builder = Builder((earlier, "127.0.0.1:1"));
        builder.Configuration.AddInMemoryCollection([new(later, "127.0.0.1:9")]);
        DEngineClientOptions? read = null;
        builder.AddDEngineClient("store", configureOptions: options => read = options);
        using IHost host = builder.Build();
        await host.StartAsync();

        Assert.Equal("127.0.0.1:9", Assert.Single(read!.Endpoints));
    }

    [Fact]
    public void Checks_traces_and_metrics_can_be_turned_off()
    {
        HostApplicationBuilder builder = Builder(("Aspire:DEngine:Client:DisableTracing", "true"), ("Aspire:DEngine:Client:west:DisableHealthChecks", "true"));
        foreach (string name in (string[])["east", "west"]) builder.AddKeyedDEngineClient(name, settings => settings.DisableMetrics = true);
        using IHost host = builder.Build();

        Assert.Equal(["dengine_east"], ChecksOf(host));
        Assert.Equal((null, null), (host.Services.GetService<TracerProvider>(), host.Services.GetService<MeterProvider>()));
    }

    [Fact]
    public async Task A_missing_connection_string_fails_startup_and_is_named()
    {
        HostApplicationBuilder builder = Builder();
        builder.AddDEngineClient("store");
        using IHost host = builder.Build();
        Assert.Contains("ConnectionStrings:store",
            (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message, StringComparison.Ordinal);
    }

    private static IEnumerable<string> ChecksOf(IHost host) =>
        host.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations.Select(check => check.Name);

    private static HostApplicationBuilder Builder(params (string Key, string Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(settings.Select(setting => KeyValuePair.Create(setting.Key, (string?)setting.Value)));
        return builder;
    }
}
