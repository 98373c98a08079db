using System.Text.Json;
using DEngine.StateMachines;

namespace DEngine;

/// <summary>Provides extension methods for calling the replicated services of an embedded node from the same process.</summary>
public static class EmbeddedServiceExtensions
{
    /// <summary>
    /// Returns a client for one of the node's replicated services. The client needs no credentials, and can also use the commands, queries and events that are
    /// not exposed to remote clients. You can also pass the name of a <c>JsonStateMachine</c>, to read the events that it has emitted and stored.
    /// </summary>
    /// <param name="engine">The embedded node.</param>
    /// <param name="name">The name under which the service is registered.</param>
    /// <param name="json">The serializer options for replies, query results and events, or null to use the service's own options.</param>
    /// <exception cref="ArgumentException">The name is not a valid service name.</exception>
    public static IServiceClient Service(this EmbeddedEngine engine, string name, JsonSerializerOptions? json = null)
    {
        ArgumentNullException.ThrowIfNull(engine);
        return EmbeddedServiceChannel.ClientOf(engine.Parts.Gateway, name, json, fence: 0);
    }
}
