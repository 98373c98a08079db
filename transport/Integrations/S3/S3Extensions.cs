using DEngine.Archive;
using DEngine.S3;
using DEngine.Storage.Archive;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace DEngine;

/// <summary>
/// Provides extension methods that let <c>backup.to</c> and <see cref="BackupArchive"/> use an archive in S3, specified as <c>s3://BUCKET/PREFIX</c>. See
/// docs/reference/s3.md.
/// </summary>
public static class S3Extensions
{
    /// <summary>Adds S3 support to the embedded node that <c>AddDEngine</c> registers, so that the node can write its archive to S3.</summary>
    public static IServiceCollection AddDEngineS3(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.Replace(ServiceDescriptor.Singleton<Func<string, IArchive>>(Open));
    }

    /// <summary>Returns a copy of the engine services with S3 support, for use with <c>EmbeddedEngine.StartAsync</c> and <see cref="BackupArchive"/>.</summary>
    public static EngineServices WithS3(this EngineServices services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services with { OpenS3 = Open };
    }

    private static S3Archive Open(string location) =>
        new(S3Address.Read(location, out string? fault) ?? throw new ArgumentException($"The S3 location is invalid: it is {fault}."), S3Limits.Default);
}
