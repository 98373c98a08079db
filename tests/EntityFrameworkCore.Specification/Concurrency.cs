using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Specification;

public sealed class OptimisticConcurrency(OptimisticConcurrency.Data fixture)
    : OptimisticConcurrencyRelationalTestBase<OptimisticConcurrency.Data, byte[]>(fixture)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => facade.UseTransaction(transaction.GetDbTransaction());

    public sealed class Data : F1RelationalFixture<byte[]>
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;

        public override TestHelpers TestHelpers { get; } = new Helpers();
    }

    private sealed class Helpers : RelationalTestHelpers
    {
        public override IServiceCollection AddProviderServices(IServiceCollection services) => services.AddEntityFrameworkSqlite();

        /// <summary>These options only build the model.</summary>
        public override DbContextOptionsBuilder UseProviderOptions(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseSqlite();
    }
}

public sealed class ConcurrentUseOfAContext(ConcurrentUseOfAContext.Data fixture)
    : ConcurrencyDetectorEnabledRelationalTestBase<ConcurrentUseOfAContext.Data>(fixture)
{
    public sealed class Data : ConcurrencyDetectorFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => StoreFactory.Instance;
    }
}
