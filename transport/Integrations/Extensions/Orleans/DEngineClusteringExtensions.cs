using DEngine.Extensions;
using DEngine.Extensions.Clustering;
using Orleans.Messaging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers clustering for Orleans. Each <c>ClusterId</c> has a table of its own.</summary>
public static class DEngineClusteringExtensions
{
    /// <summary>Keeps the silos' membership table in the registered <see cref="DEngine.IKeyValueClient"/>.</summary>
    /// <param name="builder">The silo's.</param>
    /// <param name="prefix">Of the tables' keys. A missing last slash is added.</param>
    public static ISiloBuilder UseDEngineClustering(this ISiloBuilder builder, string prefix = "orleans/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddTable(builder.Services, prefix).AddSingleton<IMembershipTable>(provider => provider.GetRequiredService<MembershipTable>());
        return builder;
    }

    /// <summary>Finds the gateways in the table of the registered <see cref="DEngine.IKeyValueClient"/>. It only reads.</summary>
    /// <param name="builder">The client's.</param>
    /// <param name="prefix">The same as the silos'.</param>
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
