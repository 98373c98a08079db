using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>An application's execution strategy that considers every exception transient.</summary>
internal sealed class RetryEverything(ExecutionStrategyDependencies dependencies) : ExecutionStrategy(dependencies, maxRetryCount: 3, TimeSpan.Zero)
{
    protected override bool ShouldRetryOn(Exception exception) => true;
}
