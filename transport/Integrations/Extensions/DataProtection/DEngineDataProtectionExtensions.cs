using DEngine.Extensions;
using DEngine.Extensions.DataProtection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that store the ASP.NET Core Data Protection key ring in DEngine.</summary>
public static class DEngineDataProtectionExtensions
{
    /// <summary>
    /// Persists the Data Protection key ring to DEngine, using the registered <see cref="DEngine.IKeyValueClient"/>. While the host is running, the key ring is
    /// reloaded when another instance adds or revokes a key. Keys are stored unencrypted unless you also call a <c>ProtectKeysWith</c> method.
    /// </summary>
    /// <param name="builder">The Data Protection builder.</param>
    /// <param name="prefix">The key prefix for the key ring. A trailing slash is added if it is missing.</param>
    public static IDataProtectionBuilder PersistKeysToDEngine(this IDataProtectionBuilder builder, string prefix = "data-protection/")
    {
        ArgumentNullException.ThrowIfNull(builder);
        string folder = KeyNames.Folder(prefix);
        IServiceCollection services = builder.Services;
        services.AddSingleton(provider => new KeyRingRepository(provider.GetStore(), folder));
        services.AddOptions<KeyManagementOptions>().Configure<KeyRingRepository>((options, repository) => options.XmlRepository = repository);

        // An application's own key manager is not replaced, and decides itself when to reload.
        if (services.LastOrDefault(service => service.ServiceType == typeof(IKeyManager))?.ImplementationType != typeof(XmlKeyManager)) return builder;
        services.AddSingleton<XmlKeyManager>().Replace(ServiceDescriptor.Singleton<IKeyManager, ExpiringKeyManager>()).AddHostedService<KeyRingWatcher>();
        return builder;
    }
}
