using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary><see cref="EF.IsDesignTime"/> applies to the whole process, so this class runs alone.</summary>
[CollectionDefinition(nameof(DesignTimeTests), DisableParallelization = true)]
[Collection(nameof(DesignTimeTests))]
public sealed class DesignTimeTests
{
    [Fact]
    public void The_tools_generate_scripts_without_the_options_of_a_node_and_never_start_it()
    {
        bool hasReadOptions = false;
        using ServiceProvider services = new ServiceCollection().AddDEngine(_ => hasReadOptions = true).AddDEngineDatabase("notes")
            .AddDbContext<MigrationTests.NoteContext>(options => options.UseDEngine("notes")).BuildServiceProvider();
        EF.IsDesignTime = true;
        try
        {
            DbContext db = services.GetRequiredService<MigrationTests.NoteContext>();
            Assert.Contains("CREATE TABLE Note", db.GetService<IMigrator>().GenerateScript(), StringComparison.Ordinal);
            Assert.All<Action>(
                [db.Database.Migrate, () => db.Database.GetAppliedMigrations(), () => db.Database.EnsureCreated(), () => db.Database.BeginTransaction()],
                use => Assert.Contains("MigrateAsync", Assert.Throws<InvalidOperationException>(use).Message, StringComparison.Ordinal));
            Assert.False(hasReadOptions);
        }
        finally
        {
            EF.IsDesignTime = false;
        }
    }
}
