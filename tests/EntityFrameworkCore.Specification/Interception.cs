using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Specification;

public sealed class Interception : InterceptionTestBase.InterceptionFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

    protected override string StoreName => nameof(Interception);

    protected override bool ShouldSubscribeToDiagnosticListener => true;

    protected override IServiceCollection InjectInterceptors(IServiceCollection serviceCollection, IEnumerable<IInterceptor> injectedInterceptors) =>
        base.InjectInterceptors(TestStoreFactory.AddProviderServices(serviceCollection), injectedInterceptors);
}

public sealed class CommandInterception(Interception fixture) : CommandInterceptionTestBase(fixture), IClassFixture<Interception>;

public sealed class TransactionInterception(Interception fixture) : TransactionInterceptionTestBase(fixture), IClassFixture<Interception>, IDisposable
{
    /// <summary>A test that fails leaves its transaction open, which would fail all later tests.</summary>
    public void Dispose()
    {
        var store = (Store)Fixture.TestStore;
        store.CloseConnection();
        store.OpenConnection();
    }
}

public sealed class SaveInterception(Interception fixture) : SaveChangesInterceptionTestBase(fixture), IClassFixture<Interception>;

public sealed class ConnectionInterception(Interception fixture) : ConnectionInterceptionTestBase(fixture), IClassFixture<Interception>
{
    protected override DbContextOptionsBuilder ConfigureProvider(DbContextOptionsBuilder optionsBuilder) =>
        ((Store)Fixture.TestStore).WithSeparateConnection(optionsBuilder);

    /// <summary>Returns a context whose database has been deleted.</summary>
    protected override BadUniverseContext CreateBadUniverse(DbContextOptionsBuilder optionsBuilder)
    {
        using IDatabaseUnderTest database = StoreFactory.CreateDatabase();
        return new(database.Configure(optionsBuilder, null).Options);
    }
}
