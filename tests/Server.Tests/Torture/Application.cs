using DEngine.Server.Logging;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Torture;

/// <summary>
/// A process for the torture test. It embeds a node with the <see cref="Ledger"/> service and every front end. It runs this test assembly on the
/// .NET runtime, because the dengine server cannot host services.
/// </summary>
internal static class Application
{
    public const string Verb = "torture-node";

    public static string[] Command(string config) =>
        [Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", typeof(Application).Assembly.Location, Verb, config];

    /// <summary>Runs until it is killed, or its node has to stop.</summary>
    public static async Task<int> ServeAsync(string config)
    {
        using LineWriter lines = new(Console.Out, file: null);
        using LoggerFactory loggers = new([new NodeLogProvider(lines, LogLevel.Information)]);
        TaskCompletionSource<Exception> fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
        EngineServices services = new()
        {
            StateMachines = { [Ledger.ServiceName] = () => new Ledger() },
            Calls = { [Ledger.ServiceName] = new CallHandlers().Add<Ledger.Shout, long>(Ledger.RespondAsync, new() { Concurrency = 64 }) },
            LoggerFactory = loggers,
            OnFatal = error => fatal.TrySetResult(error),
        };
        await using EmbeddedEngine engine = await EmbeddedEngine.StartAsync(config, services.WithEtcdApi());
        await Console.Error.WriteLineAsync($"this node has to stop: {await fatal.Task}");
        return 1;
    }
}
