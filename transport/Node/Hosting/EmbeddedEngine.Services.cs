using DEngine.StateMachines;

namespace DEngine;

/// <content>The way to the application's services. Applications call <see cref="EmbeddedServiceExtensions.Service"/>.</content>
public sealed partial class EmbeddedEngine
{
    private ServiceGateway? _gateway;

    /// <summary>Where every face sends the requests for a service. The constructor asks for it first, so there is only one.</summary>
    internal ServiceGateway Gateway => _gateway ??= new ServiceGateway(this, _storage.Machines);
}
