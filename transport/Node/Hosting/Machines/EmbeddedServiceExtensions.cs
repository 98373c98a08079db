using System.Text.Json;
using DEngine.StateMachines;

namespace DEngine;

/// <summary>Calls the services of a node from its own process.</summary>
public static class EmbeddedServiceExtensions
{
    /// <summary>
    /// One of the node's services. The application needs no login, and may use messages that are not exposed. Of a <c>JsonStateMachine</c> it reads the stored
    /// events.
    /// </summary>
    /// <param name="engine">The node.</param>
    /// <param name="name">Under which the service is registered.</param>
    /// <param name="json">For replies, results and events; null: the options that the service was given.</param>
    /// <exception cref="ArgumentException">No service can have this name.</exception>
    public static IServiceClient Service(this EmbeddedEngine engine, string name, JsonSerializerOptions? json = null)
    {
        ArgumentNullException.ThrowIfNull(engine);
        return EmbeddedServiceChannel.ClientOf(engine.Parts.Gateway, name, json, fence: 0);
    }
}
