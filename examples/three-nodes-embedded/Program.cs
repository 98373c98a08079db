using DEngine;
using ThreeNodesEmbedded;

if (Flags.Parse(args) is not { } flags)
{
    Console.Error.WriteLine(Flags.Usage);
    return args is ["--help"] ? 0 : 2;
}

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "));
builder.Logging.AddFilter("Microsoft", LogLevel.Warning);

// Hosted services stop in reverse order, so a leader transfers leadership before the drain starts, even if no signal caused the shutdown.
builder.Services.AddHostedService<Drain>();

// To connect to an external cluster instead, change only this line, to AddDEngineClient("HOST:PORT").
builder.Services.AddDEngine(flags.ConfigPath).AddDEngineHttpApi();
builder.WebHost.ConfigureKestrel(kestrel =>
{
    kestrel.Listen(flags.Host, flags.Port);
    kestrel.Listen(flags.Host, flags.HealthPort);
});

try
{
    WebApplication app = builder.Build();
    app.UseDEngineErrors();
    KeyValueRoutes.Map(OnPort(app, flags.Port));
    OnPort(app, flags.HealthPort).MapDEngineMonitoring();
    await app.RunAsync();
    return 0;
}
catch (Exception error) when (error is ConfigurationException or IOException)
{
    Console.Error.WriteLine(error.Message);
    return 2;
}

// Filter by the socket's local port. RequireHost would not work, because it reads the Host header, which names the load balancer.
static RouteGroupBuilder OnPort(WebApplication app, int port) => app.MapGroup("").AddEndpointFilter(
    async (context, next) => context.HttpContext.Connection.LocalPort == port ? await next(context) : Results.NotFound());
