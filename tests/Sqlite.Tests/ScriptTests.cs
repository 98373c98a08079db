using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.Sqlite.Tests;

/// <summary>The scripts that tools generate run as migrations.</summary>
public sealed class ScriptTests
{
    /// <summary>Has the statements that the sqlite3 shell writes, also in a build with STAT4, and two pragmas that people add.</summary>
    private const string Dump = """
        PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
        PRAGMA foreign_keys=OFF;
        BEGIN TRANSACTION;
        CREATE TABLE child(parent REFERENCES parent, note);
        INSERT INTO child VALUES(1,unistr('a;\u000ab'));
        CREATE TABLE IF NOT EXISTS "parent"(id integer primary key autoincrement, note);
        INSERT INTO parent VALUES(1,'it''s; COMMIT; ROLLBACK');
        ANALYZE sqlite_schema;
        INSERT INTO sqlite_stat1 VALUES('child','by_note','1 1');
        ANALYZE sqlite_schema;
        INSERT INTO sqlite_stat4 VALUES('child','by_note','1 1','0 0','0 0',x'030e010002');
        PRAGMA writable_schema=ON;
        CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
        DELETE FROM sqlite_sequence;
        INSERT INTO sqlite_sequence VALUES('parent',41);
        CREATE TRIGGER fill AFTER INSERT ON parent BEGIN
          UPDATE parent SET note = CASE WHEN 1 THEN date('now') END WHERE id = new.id; -- END;
          INSERT INTO child VALUES (new.id, 'new');
        END;
        CREATE INDEX by_note on child(note);
        PRAGMA writable_schema=OFF;
        COMMIT;

        """;

    [Theory]
    [InlineData("", "\n")]
    [InlineData("\uFEFF", "\r\n")]
    public void A_dump_runs_as_a_migration(string start, string lineEnd)
    {
        using var replica = new Replica(start + Dump.ReplaceLineEndings(lineEnd));
        Assert.Equal(
            "1,it's; COMMIT; ROLLBACK;42,2031-02-03;a;\nb;new;1 1",
            replica.Run("INSERT INTO parent DEFAULT VALUES; SELECT * FROM parent; SELECT note FROM child ORDER BY 1; SELECT stat FROM sqlite_stat1"));
    }

    [Theory]
    [InlineData("PRAGMA writable_schema=ON; INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','f','f',0,'...');", "Import the database")]
    [InlineData("PRAGMA writable_schema=ON; UPDATE sqlite_schema SET sql = ''", "may not be modified")]
    [InlineData("BEGIN TRANSACTION; CREATE TABLE t (a);", "without a COMMIT")]
    [InlineData("BEGIN TRANSACTION; CREATE TABLE t (a); ROLLBACK; -- due to errors", "ROLLBACK")]
    [InlineData("BEGIN; BEGIN; COMMIT", "inside another")]
    [InlineData("BEGIN TRANSACTION CREATE TABLE t (a); COMMIT", "not allowed")]
    [InlineData("PRAGMA foreign_keys = 0 CREATE TABLE t (a)", "PRAGMA")]
    [InlineData("PRAGMA foreign_keys = 0; CREATE TABLE t (a PRIMARY KEY, b REFERENCES t); INSERT INTO t VALUES (1, 2)", "foreign key")]
    [InlineData("BEGIN; CREATE TABLE t (a); COMMIT; BEGIN; SELECT json('{'); COMMIT", "JSON")]
    public void A_script_that_cannot_run_completely_changes_nothing(string script, string reason)
    {
        using var replica = new Replica("CREATE TABLE kept (a)", script);
        replica.Run("SELECT 1");
        string before = replica.Digest();
        Assert.Contains(reason, replica.TryMigrate()?.Message);
        Assert.Equal(before, replica.Digest());
    }

    [Fact]
    public void The_script_of_EF_Core_runs_with_its_seed_rows_and_table_rebuilds()
    {
        using var context = new BlogContext();
        string script = context.GetService<IMigrator>().GenerateScript();
        Assert.All(["PRAGMA foreign_keys = 0", "SELECT changes()", "COMMIT"], part => Assert.Contains(part, script));
        using var replica = new Replica(script);
        Assert.Equal("1,first;1;2", replica.Run("SELECT Id, Name FROM Blogs; SELECT BlogId FROM Posts; SELECT count(*) FROM __EFMigrationsHistory"));
        replica.Reject("INSERT INTO Blogs (Name) VALUES (NULL)");
        Assert.Equal("0", replica.Run("DELETE FROM Blogs; SELECT count(*) FROM Posts"));
    }

    [Fact]
    public void A_dump_of_many_rows_runs()
    {
        int rows = TestSize.Of(20_000, 100_000);
        string inserts = string.Concat(Enumerable.Range(1, rows).Select(static id => $"INSERT INTO t VALUES({id},'a; b');\n"));
        using var replica = new Replica($"BEGIN TRANSACTION;\nCREATE TABLE t(id integer primary key autoincrement, a);\n{inserts}COMMIT;\n");
        Assert.Equal($"{rows}", replica.Run("SELECT count(*) FROM t"));
    }

    private sealed class BlogContext : DbContext
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseSqlite("Data Source=:memory:");
    }

    [DbContext(typeof(BlogContext))]
    [Migration("20310101000000_Create")]
    private sealed class CreateBlogs : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.CreateTable(
                "Blogs",
                table => new
                {
                    Id = table.Column<int>("INTEGER").Annotation("Sqlite:Autoincrement", true),
                    Name = table.Column<string>("TEXT", nullable: true),
                },
                constraints: table => table.PrimaryKey("PK_Blogs", blog => blog.Id));
            migrationBuilder.CreateTable(
                "Posts",
                table => new { BlogId = table.Column<int>("INTEGER") },
                constraints: table => table.ForeignKey("FK_Posts", post => post.BlogId, "Blogs", "Id", onDelete: ReferentialAction.Cascade));
            migrationBuilder.InsertData("Blogs", ["Id", "Name"], ["INTEGER", "TEXT"], new object[] { 1, "first" });
            migrationBuilder.InsertData("Posts", "BlogId", "INTEGER", 1, schema: null);
        }
    }

    [DbContext(typeof(BlogContext))]
    [Migration("20310102000000_RequireName")]
    private sealed class RequireName : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.AlterColumn<string>("Name", "Blogs", "TEXT", oldNullable: true);

        protected override void BuildTargetModel(ModelBuilder modelBuilder) => modelBuilder.Entity("Blog", blog =>
        {
            blog.Property<int>("Id").ValueGeneratedOnAdd();
            blog.Property<string>("Name").IsRequired();
            blog.HasKey("Id");
            blog.ToTable("Blogs");
        });
    }
}
