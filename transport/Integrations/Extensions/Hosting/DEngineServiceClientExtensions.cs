using System.Text.Json;
using DEngine;
using DEngine.Protocol.Services;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the clients of services that run elsewhere. See docs/guides/services.md.</summary>
public static class DEngineServiceClientExtensions
{
    /// <summary>Adds an <see cref="IServiceClient"/> for <c>[FromKeyedServices(name)]</c>. It uses the client of <c>AddDEngineClient</c>, also that of Aspire.</summary>
    /// <param name="services">The application's.</param>
    /// <param name="name">Under which the nodes have registered the service.</param>
    /// <param name="json">The options that the service was given, such as those of a source-generated context; null: by reflection.</param>
    /// <param name="clientName">The name that was given to <c>AddKeyedDEngineClient</c>; null: the application's client.</param>
    /// <exception cref="ArgumentException">No service can have this name.</exception>
    /// <remarks>An election in the store does not fence the commands of a service. Put its fencing number into the command, and compare it in the handler.</remarks>
    public static IServiceCollection AddDEngineServiceClient(this IServiceCollection services, string name, JsonSerializerOptions? json = null, string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        _ = NamePrefix.Of(name);
        return services.AddKeyedSingleton(name, (provider, _) =>
        {
            DEngineClient? client = clientName is null ? provider.GetService<DEngineClient>() : provider.GetKeyedService<DEngineClient>(clientName);
            return client?.Service(name, json) ?? throw new InvalidOperationException(
                $"The service \"{name}\" needs a client of its cluster. Call {(clientName is null ? "AddDEngineClient()" : $"AddKeyedDEngineClient(\"{clientName}\")")} too. "
                + "In a node's own host, AddDEngineService registers the service's client, and AddDEngineServiceClient is not needed.");
        });
    }
}
