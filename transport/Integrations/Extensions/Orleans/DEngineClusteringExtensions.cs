using DEngine.Extensions;
using DEngine.Extensions.Clustering;
using Orleans.Messaging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that configure Orleans to use DEngine for clustering. Each <c>ClusterId</c> has its own membership table.</summary>
public static class DEngineClusteringExtensions
{
    /// <summary>Configures the silo to store the membership table in DEngine, using the registered <see cref="DEngine.IKeyValueClient"/>.</summary>
    /// <param name="builder">The silo builder.</param>
    /// <param name="prefix">The key prefix for membership tables. A trailing slash is added if it is missing.</param>
    public static ISiloBuilder UseDEngineClustering(this ISiloBuilder builder, string prefix = "orleans/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddTable(builder.Services, prefix).AddSingleton<IMembershipTable>(provider => provider.GetRequiredService<MembershipTable>());
        return builder;
    }

    /// <summary>
    /// Configures the Orleans client to discover gateways from the membership table in DEngine, using the registered <see cref="DEngine.IKeyValueClient"/>. The
    /// client only reads the table.
    /// </summary>
    /// <param name="builder">The Orleans client builder.</param>
    /// <param name="prefix">The key prefix for membership tables. It must match the prefix that the silos use.</param>
    public static IClientBuilder UseDEngineClustering(this IClientBuilder builder, string prefix = "orleans/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddTable(builder.Services, prefix).AddSingleton<IGatewayListProvider, GatewayList>();
        return builder;
    }

    private static IServiceCollection AddTable(IServiceCollection services, string prefix)
    {
        string folder = KeyNames.Folder(prefix);
        return services.AddSingleton(provider => ActivatorUtilities.CreateInstance<MembershipTable>(provider, provider.GetStore(), folder));
    }
}
