using DEngine.Extensions;
using DEngine.Extensions.DataProtection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the key ring.</summary>
public static class DEngineDataProtectionExtensions
{
    /// <summary>
    /// Keeps the key ring in the registered <see cref="DEngine.IKeyValueClient"/>. While the host runs, it reloads the ring when another instance adds or
    /// revokes a key. The keys are stored in clear unless a <c>ProtectKeysWith</c> call encrypts them.
    /// </summary>
    /// <param name="builder">The application's.</param>
    /// <param name="prefix">Of the ring's keys. A missing last slash is added.</param>
    public static IDataProtectionBuilder PersistKeysToDEngine(this IDataProtectionBuilder builder, string prefix = "data-protection/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        string folder = KeyNames.Folder(prefix);
        IServiceCollection services = builder.Services;
        services.AddSingleton(provider => new KeyRingRepository(provider.GetStore(), folder));
        services.AddOptions<KeyManagementOptions>().Configure<KeyRingRepository>((options, repository) => options.XmlRepository = repository);

        // An application's own key manager stays, and decides when to reload.
        if (services.LastOrDefault(service => service.ServiceType == typeof(IKeyManager))?.ImplementationType != typeof(XmlKeyManager)) return builder;
        services.AddSingleton<XmlKeyManager>().Replace(ServiceDescriptor.Singleton<IKeyManager, ExpiringKeyManager>()).AddHostedService<KeyRingWatcher>();
        return builder;
    }
}
