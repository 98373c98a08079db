using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Extensions;

/// <summary>Finds the application's client, embedded or remote.</summary>
internal static class RegisteredClient
{
    public static IKeyValueClient GetStore(this IServiceProvider provider) => provider.GetService<IKeyValueClient>() ?? throw new InvalidOperationException(
        $"{typeof(RegisteredClient).Assembly.GetName().Name} needs an IKeyValueClient, and none is registered. Call services.AddDEngine(...) for an embedded "
        + "node, or services.AddDEngineClient(\"HOST:PORT\") from DEngine.Extensions.Hosting for a remote cluster.");
}
