using System.Text.Json;
using DEngine;
using DEngine.Protocol.Services;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that register clients for replicated services in a remote cluster. See docs/guides/services.md.</summary>
public static class DEngineServiceClientExtensions
{
    /// <summary>
    /// Registers an <see cref="IServiceClient"/> for a replicated service in a remote cluster, which you can inject with <c>[FromKeyedServices(name)]</c>. It
    /// uses the client that <c>AddDEngineClient</c> registers. The Aspire integration's <c>AddDEngineClient</c> also works.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="name">The name under which the service is registered on the nodes.</param>
    /// <param name="json">The serializer options that the service uses, such as those of a source-generated context. If null, reflection is used.</param>
    /// <param name="clientName">The name that was passed to <c>AddKeyedDEngineClient</c>, or null to use the unkeyed client.</param>
    /// <exception cref="ArgumentException">The name is not a valid service name.</exception>
    /// <remarks>
    /// A leader election in the key-value store does not fence a service's commands. Include the election's fencing token in the command, and check it in the
    /// handler.
    /// </remarks>
    public static IServiceCollection AddDEngineServiceClient(
        this IServiceCollection services, string name, JsonSerializerOptions? json = null, string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        _ = NamePrefix.Of(name);
        return services.AddKeyedSingleton(name, (provider, _) =>
        {
            DEngineClient? client = clientName is null ? provider.GetService<DEngineClient>() : provider.GetKeyedService<DEngineClient>(clientName);
            return client?.Service(name, json) ?? throw new InvalidOperationException(
                $"The service \"{name}\" requires a DEngine client, and none is registered. "
                + $"Call {(clientName is null ? "AddDEngineClient()" : $"AddKeyedDEngineClient(\"{clientName}\")")}. "
                + "In an application that embeds a node, AddDEngineService registers the service's client, and AddDEngineServiceClient is not needed.");
        });
    }
}
