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

    [Fact]
    public async Task With_a_connection_string_the_tools_migrate_and_seed_the_running_application()
    {
        await using var app = new Instances(1, services => services.AddDEngineDatabase("app"));
        await app.StartAsync();
        await using ServiceProvider job = new ServiceCollection().AddDEngine(_ => Assert.Fail("The job has started a node.")).AddDEngineDatabase("app")
            .AddDbContext<MigrationTests.NoteContext>(options => options.UseDEngine("app").UseSeeding(Seed)).BuildServiceProvider();
        EF.IsDesignTime = true;
        try
        {
            await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(() =>
            {
                using IServiceScope scope = job.CreateScope();
                DbContext db = scope.ServiceProvider.GetRequiredService<MigrationTests.NoteContext>();
                Assert.Throws<InvalidOperationException>(() => db.Database.SetConnectionString(app.ConnectionString("other")));
                db.Database.SetConnectionString(app.ConnectionString());
                db.Database.Migrate();
                Assert.Empty(db.Database.GetPendingMigrations());
                Assert.Equal(["migrated", "seeded"], db.Set<MigrationTests.Note>().OrderBy(note => note.Id).Select(note => note.Text));
            })));
        }
        finally
        {
            EF.IsDesignTime = false;
        }

        static void Seed(DbContext db, bool hasMigrated)
        {
            if (!db.Set<MigrationTests.Note>().Any(note => note.Text == "seeded")) db.Add(new MigrationTests.Note { Text = "seeded" }).Context.SaveChanges();
        }
    }
}
