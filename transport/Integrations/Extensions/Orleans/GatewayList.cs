using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;

namespace DEngine.Extensions.Clustering;

/// <summary>Lists the active silos that have a gateway port for clients.</summary>
internal sealed class GatewayList(MembershipTable table, IOptions<GatewayOptions> options) : IGatewayListProvider
{
    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(CancellationToken.None);

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken) =>
    [
        .. from member in (await table.ReadAllAsync(cancellationToken).ConfigureAwait(false)).Members
           let silo = member.Item1
           where silo is { Status: SiloStatus.Active, ProxyPort: > 0 }
           select SiloAddress.New(silo.SiloAddress.Endpoint.Address, silo.ProxyPort, silo.SiloAddress.Generation).ToGatewayUri(),
    ];
}
