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

// Services stop in reverse order, so a leader hands over before the drain begins, even without a signal.
builder.Services.AddHostedService<Drain>();

// For a cluster that runs elsewhere, only this line changes: AddDEngineClient("HOST:PORT").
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

// The socket tells the port. RequireHost reads the Host header, which names the balancer.
static RouteGroupBuilder OnPort(WebApplication app, int port) => app.MapGroup("").AddEndpointFilter(
    async (context, next) => context.HttpContext.Connection.LocalPort == port ? await next(context) : Results.NotFound());
