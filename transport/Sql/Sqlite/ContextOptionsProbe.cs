using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Sqlite;

/// <summary>
/// Builds the options of the EF Core contexts that can be constructed without them, once at startup. Such a context would silently use the file in its
/// <c>OnConfiguring</c>. The EF Core package rejects that, but learns of a context type only when its options call <c>UseDEngine</c>.
/// </summary>
internal sealed class ContextOptionsProbe(IServiceCollection registered, IServiceProvider services) : IHostedService
{
    private const string OptionsType = "Microsoft.EntityFrameworkCore.DbContextOptions";

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            foreach (Type options in registered.Select(static service => service.ServiceType).Where(CanBeOmitted))
            {
                try
                {
                    _ = scope.ServiceProvider.GetService(options);
                }
                catch (Exception failure) when (failure is not OutOfMemoryException)
                {
                    // The options may need a request. If they are wrong, the context's first use throws.
                }
            }
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    [UnconditionalSuppressMessage("Trimming", "IL2065", Justification = "EF Core keeps the constructors of a registered context.")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "EF Core keeps the constructors of a registered context.")]
    private static bool CanBeOmitted(Type service) => service.GenericTypeArguments is [_] && IsOptions(service)
        && !service.GenericTypeArguments[0].GetConstructors()
            .All(static constructor => constructor.GetParameters().Any(static parameter => IsOptions(parameter.ParameterType)));

    private static bool IsOptions(Type type) => type.FullName == OptionsType || type.BaseType?.FullName == OptionsType;
}
