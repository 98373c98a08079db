using DEngine.DependencyInjection;

namespace Microsoft.Extensions.Hosting;

/// <summary>Provides the extension method that adds DEngine's disaster recovery command to an application.</summary>
public static class DEngineRecoveryHostExtensions
{
    /// <summary>
    /// Runs the command <c>dengine-recover --yes</c> if the application's arguments end with it. The command turns this stopped node into a new single-node
    /// cluster after a majority of the voters is permanently lost. Unlike the CLI's <c>dengine recover</c>, it can read the files of durable state machines,
    /// such as a SQLite database. See docs/guides/durable-state-machines.md.
    /// </summary>
    /// <remarks>
    /// The command takes the node's configuration and state machines from the host's services, and writes to the console. It sets
    /// <see cref="Environment.ExitCode"/> to 0 if it has succeeded, to 1 if the recovered data may be incomplete, and to 2 if it has failed.
    /// </remarks>
    /// <param name="host">The host to which <c>AddDEngine</c> has added a node. It must not have been started.</param>
    /// <param name="args">The application's command-line arguments.</param>
    /// <returns>True if the arguments contain the command, in which case the application must exit without starting the host; otherwise, false.</returns>
    /// <example>
    /// <code>
    /// var builder = Host.CreateApplicationBuilder(args);
    /// builder.Services.AddDEngine("n1.toml");
    /// using var host = builder.Build();
    /// if (host.RunDEngineRecovery(args)) return;
    /// await host.RunAsync();
    /// </code>
    /// </example>
    public static bool RunDEngineRecovery(this IHost host, string[] args)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(args);
        if (new RecoveryCommand(host.Services, Console.Out, Console.Error).Run(args) is not { } exitCode) return false;
        Environment.ExitCode = exitCode;
        return true;
    }
}
