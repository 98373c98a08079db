using System.Collections.Immutable;
using DEngine.Core.StateMachine.Durable;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>The directories of one node's <see cref="DurableBank"/>. Each is a list of records, of which a crash can drop those that were not synced.</summary>
internal sealed class BankFiles(TestDice dice) : IStateDirectories
{
    private readonly Dictionary<string, Content> _contents = [];
    private StateDirectory[] _directories = [];

    public Content this[string directory] => _contents[directory];

    /// <summary>Prepares the directories for another process.</summary>
    public void Restart() =>
        _directories = [.. _directories.Select(old => new StateDirectory(old.Id, old.Path) { IsReferenced = this[old.Path].IsReferenced })];

    public void LosePower()
    {
        foreach (Content content in _directories.Select(directory => this[directory.Path]))
        {
            int kept = content.SyncedCount + dice.Below(content.Records.Count - content.SyncedCount + 1);
            content.Records.RemoveRange(kept, content.Records.Count - kept);
        }
    }

    public IReadOnlyList<StateDirectory> List() => _directories;

    public StateDirectory Create()
    {
        var directory = new StateDirectory((ulong)dice.Bits(), $"bank-{_contents.Count}") { IsBeingFilled = true };
        _contents[directory.Path] = new Content();
        _directories = [.. _directories, directory];
        return directory;
    }

    public void Sync(StateDirectory directory) => this[directory.Path].IsReferenced = true;

    public void SetSyncFailed(StateDirectory directory, bool hasFailed) => Assert.False(hasFailed);

    public void Delete(StateDirectory directory) => _directories = [.. _directories.Where(other => other != directory)];

    internal sealed class Content
    {
        public List<(long Number, byte[] Receipt, ImmutableArray<int> Postings)> Records { get; } = [];

        public int SyncedCount { get; set; }

        public bool IsReferenced { get; set; }
    }
}
