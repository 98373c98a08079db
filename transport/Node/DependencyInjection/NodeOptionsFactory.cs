using DEngine.Configuration;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Creates the options, with <see cref="TemporaryNode"/> as the first and the last step, in whatever order the application added its own.</summary>
internal sealed class NodeOptionsFactory(
    TemporaryNode temporary,
    IEnumerable<IConfigureOptions<DEngineOptions>> setups,
    IEnumerable<IPostConfigureOptions<DEngineOptions>> postConfigures,
    IEnumerable<IValidateOptions<DEngineOptions>> validations)
    : OptionsFactory<DEngineOptions>(setups.Prepend(temporary), postConfigures.Append(temporary), validations);
