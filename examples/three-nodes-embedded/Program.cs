using DEngine;
using DEngine.Configuration;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;
using ThreeNodesEmbedded;

if (Flags.Parse(args) is not { } flags)
{
    Console.Error.WriteLine(Flags.Usage);
    return args is ["--help"] ? 0 : 2;
}

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "));
builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
builder.Services.AddDEngine(flags.ConfigPath);
Drain drain = new();
builder.Services.AddHostedService(_ => drain);
builder.Services.AddOptions<KestrelServerOptions>().Configure<IOptions<DEngineOptions>>((kestrel, node) =>
{
    kestrel.Listen(flags.Host, flags.Port);
    kestrel.Listen(flags.Host, flags.HealthPort);
    if (node.Value.Monitoring.PrometheusEnabled) kestrel.Listen(flags.Host, node.Value.Monitoring.PrometheusPort);
});

try
{
    WebApplication app = builder.Build();
    KeyValueRoutes.Map(OnPort(app, flags.Port));
    HealthRoutes.Map(OnPort(app, flags.HealthPort), drain);
    OnPort(app, app.Services.GetRequiredService<IOptions<DEngineOptions>>().Value.Monitoring.PrometheusPort).MapGet("/metrics", MetricsPage.Write);
    await app.RunAsync();
    return 0;
}
catch (Exception error) when (error is ConfigurationException or IOException)
{
    Console.Error.WriteLine(error.Message);
    return 2;
}

// The socket tells the port. RequireHost reads the Host header, which names the balancer.
static RouteGroupBuilder OnPort(WebApplication app, int port) => app.MapGroup("").AddEndpointFilter(
    async (context, next) => context.HttpContext.Connection.LocalPort == port ? await next(context) : Results.NotFound());
